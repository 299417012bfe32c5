using CasPaxos.Orleans;
using CasPaxos.Orleans.Queries;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;

namespace CasPaxos.Queries.Tests;

/// <summary>Views with value converters, collations, immutable collections and handwritten SQL.</summary>
[Collection(nameof(ShopFixture))]
public sealed class ConverterTests(ConverterTests.Views views) : IClassFixture<ConverterTests.Views>
{
    [Fact]
    public Task The_views_answer_as_their_objects_do() => CompareAsync(seed: 0, queries: 10);

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(10)]
    [InlineData(11)]
    public Task The_views_answer_many_random_queries(int seed) => CompareAsync(seed, queries: 300);

    [Fact]
    public async Task A_prefix_in_any_case_and_a_time_in_SQL_use_their_indexes()
    {
        await using var db = await views.Shop.Get<IGrainView<MessageDb>>().OpenAsync(ShopFixture.Limit);
        var prefix = "os";

        Assert.Contains("(Mail>? AND Mail<?)", Explain(db.Messages.Where(row => row.Mail.StartsWith(prefix))));
        Assert.Contains("(At>?)", Explain(db.Messages.FromSql($"select * from Messages where At > {MessageDb.Noon}")));

        string Explain(IQueryable<Message> query)
        {
            db.Database.OpenConnection();
            using var command = query.Select(row => row.Id).CreateDbCommand();
            command.CommandText = $"EXPLAIN QUERY PLAN {command.CommandText}";
            using var plan = command.ExecuteReader();
            return plan.Read() ? plan.GetString(3) : "";
        }
    }

    [Fact]
    public async Task A_computed_text_with_U0000_is_compared_as_a_text()
    {
        await using var db = await views.Shop.Get<IGrainView<MessageDb>>().OpenAsync(ShopFixture.Limit);
        var (zero, padded) = ("\0", "1\0\0");

        Assert.Equal(1, db.Messages.Count(row => row.Id.ToString().Replace("0", zero) == padded));
    }

    [Fact]
    public async Task A_union_that_a_converter_would_round_is_refused()
    {
        await using var db = await views.Shop.Get<IGrainView<MessageDb>>().OpenAsync(ShopFixture.Limit);
        var (cents, quarters) = (db.Messages.Select(row => row.Tax), db.Messages.Select(row => row.Tax / 4));

        Assert.Contains("Swap the two sets", Assert.Throws<SqliteException>(cents.Union(quarters).ToList).Message);
        Assert.Equal(cents.ToList().Union(quarters.ToList()).Order(), quarters.Union(cents).ToList().Order());
    }

    [Fact]
    public void A_shared_object_is_copied_unless_only_the_application_can_make_its_collection()
    {
        using var db = new ParcelDb(new DbContextOptionsBuilder<ParcelDb>().UseSqlite().Options);
        var (graph, type) = (new RowGraph(isPostgres: false), db.Model.FindEntityType(typeof(Parcel))!);
        var stop = new Stop(1, "shared");
        var parcel = new Parcel(1, "") { Listed = [stop, stop], Unordered = [stop], Route = new([stop]) };

        var copy = (Parcel)graph.Copy(parcel, type);

        Assert.Equal(4, copy.Listed.Concat(copy.Unordered).Concat(copy.Route)
            .Distinct(ReferenceEqualityComparer.Instance).Count(one => stop.Equals(one)));
        Assert.StartsWith("Parcel.Route has", Assert.ThrowsAny<Exception>(() => graph.Copy(parcel, type)).Message);
    }

    private async Task CompareAsync(int seed, int queries)
    {
        await new SampleJudge(views.Shop.Get<IGrainFactory>()).WriteAsync(seed);

        var wrong = (await AnswerProgram.AskAsync(views.Shop.Running[0].Services, seed, queries))
            .Where(static one => !one.IsRight && !one.Query.StartsWith(AnswerProgram.Rough)).ToList();

        Assert.True(wrong is [], string.Join('\n', wrong.Take(40)));
    }

    public sealed class Views : IAsyncLifetime
    {
        public ShopCluster Shop { get; } = new(members: 1) { Build = static silo => AnswerProgram.AddViews(silo) };

        public async ValueTask InitializeAsync()
        {
            await Shop.CreateAsync();
            await new SampleJudge(Shop.Get<IGrainFactory>()).WriteAsync(seed: 0);
            await Shop.Get<IGrainView<MessageDb>>().CatchUpAsync(ShopFixture.Limit);
        }

        public async ValueTask DisposeAsync() => await Shop.DisposeAsync();
    }
}

using System.Globalization;
using CasPaxos.Orleans.Admin;
using CasPaxos.Testing;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;

namespace CasPaxos.Queries.Tests;

/// <summary>A view, a projection and <c>caspaxos sql</c> answer as LINQ over the grains' objects does.</summary>
[Collection(nameof(ShopFixture))]
public sealed class DifferentialTests(ShopFixture servers, SampleFixture fixture) : IClassFixture<SampleFixture>
{
    private static readonly string[] Cultures = ["fr-FR", "de-DE", "tr-TR", "sv-SE", "ar-SA"];

    [Fact]
    public Task A_view_answers_random_queries_in_each_culture() => CompareViewAsync(first: 0, seeds: 5, queries: 20);

    [Fact]
    [Trait("Category", "Slow")]
    public Task A_view_answers_many_random_queries() => CompareViewAsync(first: 5, seeds: 20, queries: 150);

    [Fact]
    public async Task A_projection_has_each_row_or_names_its_key_and_forgets_beside_failed_keys()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await RequireProjectionAsync();

        await fixture.Judge.WriteAsync(seed: 100);
        await fixture.Shop.Get<CasPaxosAdmin>()
            .ForgetAsync(fixture.Shop.Get<IGrainFactory>().GetGrain<ISampleGrain>(0).GetGrainId());

        await RequireProjectionAsync();
        Assert.StartsWith("Sample.At has an offset", (string?)await servers.Postgres.ExecuteAsync(
            "SELECT max(failure) FROM caspaxos_keys", "samples"));
    }

    [Fact]
    public async Task A_truncated_projection_is_built_again_when_its_row_of_progress_is_deleted()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await RequireProjectionAsync();

        await servers.Postgres.ExecuteAsync("TRUNCATE \"Samples\" CASCADE", "samples");
        Assert.NotEmpty(await fixture.Judge.CompareProjectionAsync(fixture.Database!));
        await servers.Postgres.ExecuteAsync("DELETE FROM caspaxos_followers WHERE name = 'samples'", "samples");

        await RequireProjectionAsync();
    }

    [Fact]
    public async Task The_command_finds_a_shared_object_in_each_of_its_places()
    {
        var result = await ShopFixture.RunCommandAsync(fixture.Shop, 0, "sql", SampleJudge.Sql, "--plain");

        Assert.Equal("", string.Join('\n', await fixture.Judge.CompareSqlAsync(result.Text)));
    }

    [Fact]
    public async Task A_view_joins_groups_and_splits_as_LINQ_does()
    {
        await using var db = await OpenAsync();
        var objects = (await db.Samples.ToListAsync()).AsQueryable();
        Func<IQueryable<Sample>, object>[] queries =
        [
            rows => rows.AsSplitQuery().OrderBy(row => row.At).ThenBy(row => row.Id).Take(9),
            rows => rows.Join(rows, row => row.At, other => other.Details.At, (row, _) => row.Count).Sum(),
            rows => rows.SelectMany(row => row.Lines).Average(line => line.Amount),
            rows => rows.Select(row => new { row.Time, row.Flag }).Distinct().Count(),
            rows => rows.Select(row => row.At).Union(rows.Select(row => row.Details.At)).Count(),
            rows => rows.GroupBy(row => row.Span).Where(group => group.Sum(row => row.Tax) > 9)
                .OrderBy(group => group.Key).Select(group => group.Max(row => row.Price)),
            rows => rows.GroupBy(row => row.Day)
                .Select(group => group.OrderBy(row => row.Price).ThenBy(row => row.Id).First().Id)
                .AsEnumerable().Order(),
            rows => rows.Count(row => row.Tags.Contains("oslo") == row.Tags.Contains("Oslo")),
            rows => rows.Count(row => row.Letter == char.ToUpper(row.Letter)),
            rows => rows.Count(row => row.Letter == 'a' || row.Letter > 'z'),
            rows => rows.Select(row => row.Tax * 1).Intersect(rows.Select(row => row.Tax)).Count(),
            rows => rows.Select(row => row.Tax).Union(rows.Select(row => row.Tax * 1)).Count(),
            rows => rows.Sum(row => row.Letter - 'a'),
            rows => rows.Count(row => row.Letter > row.Count),
            rows => rows.Count(row => (char)(row.Letter + 1) == 'b'),
            rows => rows.Count(row => (byte)(row.Id + 250) < 10),
            rows => rows.Count(row => new[] { true, row.Flag }.Contains(!row.Flag)),
        ];

        Assert.All(queries, query => Assert.Equal(SampleText.Of(query(objects)), SampleText.Of(query(db.Samples))));
    }

    [Fact]
    public async Task A_comparison_of_two_owned_objects_is_refused()
    {
        await using var db = await OpenAsync();
        Func<object>[] queries =
        [
            () => db.Samples.Count(row => row.Billing == row.Shipping),
            () => db.Samples.Count(row => row.Billing != row.Shipping),
            () => db.Samples.Count(row => row.Billing.Equals(row.Shipping)),
        ];

        Assert.All(queries, query =>
            Assert.Contains("Compare their members", Assert.Throws<InvalidOperationException>(query).Message));
    }

    [Fact]
    public async Task Texts_sort_by_their_code_points_unless_a_query_asks_for_the_culture()
    {
        CultureInfo.CurrentCulture = new("sv-SE");
        await using var db = await OpenAsync();
        var names = await db.Samples.Select(row => row.Name).ToListAsync();

        Assert.Equal(names.Order(StringComparer.Ordinal), db.Samples.Select(row => row.Name).OrderBy(name => name));
        Assert.Equal(
            names.Order(StringComparer.CurrentCulture),
            db.Samples.Select(row => row.Name).OrderBy(name => EF.Functions.Collate(name, "CURRENT_CULTURE")));
    }

    [Fact]
    public async Task No_value_and_no_exception_ends_the_process()
    {
        await using var db = await OpenAsync();

        foreach (var collation in (string[])["EF_DECIMAL", "CASPAXOS_INSTANT", "CASPAXOS_DURATION"])
        {
            var query = $"SELECT column1 FROM (VALUES ('b'), (''), ('1e99x')) ORDER BY 1 COLLATE {collation}";
            Assert.Equal(["", "1e99x", "b"], db.Database.SqlQueryRaw<string>(query).AsEnumerable());
        }

        Assert.Contains("correct format", Assert.Throws<SqliteException>(
            () => db.Samples.Count(row => int.Parse(row.Name) > 0)).Message);
        Assert.Throws<SqliteException>(() => db.Samples.Sum(row => row.Id > 0 ? decimal.MaxValue : 0));
    }

    [Fact]
    public async Task A_query_that_would_throw_for_some_rows_treats_their_values_as_null()
    {
        await using var db = await OpenAsync();
        var rows = await db.Samples.ToListAsync();

        Assert.Equal(
            rows.Count(row => row.Note?.StartsWith('O') != true),
            db.Samples.Count(row => !row.Note!.StartsWith('O')));
        Assert.Equal(
            rows.Count(row => row.Name is "Oslo"), db.Samples.Count(row => row.Name.Substring(0, 50) == "Oslo"));
        Assert.Equal(rows.Count(row => row.Price > 0), db.Samples.Count(row => 1 / row.Price > 0));
    }

    [Fact]
    public async Task Conditions_on_times_and_decimals_use_their_indexes()
    {
        await using var db = await OpenAsync();

        Assert.Contains("IX_Samples_Time (Time>?)", Explain(db.Samples.Where(row => row.Time > DateTime.UnixEpoch)));
        Assert.Contains("IX_Samples_Price (Price=?)", Explain(db.Samples.Where(row => row.Price == 20)));

        string Explain(IQueryable<Sample> query)
        {
            db.Database.OpenConnection();
            using var command = query.Select(row => row.Id).CreateDbCommand();
            command.CommandText = $"EXPLAIN QUERY PLAN {command.CommandText}";
            using var plan = command.ExecuteReader();
            return plan.Read() ? plan.GetString(3) : "";
        }
    }

    private async Task<SampleDb> OpenAsync()
    {
        await fixture.View.CatchUpAsync(ShopFixture.Limit);
        return await fixture.View.OpenAsync(ShopFixture.Limit);
    }

    private Task<string> RequireProjectionAsync() => Eventually.ReachedAsync(
        async () => string.Join('\n', await fixture.Judge.CompareProjectionAsync(fixture.Database!)),
        static found => found == "");

    private async Task CompareViewAsync(int first, int seeds, int queries)
    {
        var differences = new List<string>();
        first = int.TryParse(Environment.GetEnvironmentVariable("CASPAXOS_SEED"), out var replayed) ? replayed : first;
        foreach (var seed in Enumerable.Range(first, seeds))
        {
            CultureInfo.CurrentCulture = new(Cultures[seed % Cultures.Length]);
            await fixture.Judge.WriteAsync(seed);
            differences.AddRange(await fixture.Judge.CompareViewAsync(fixture.View, seed, queries, ShopFixture.Limit));
        }

        Assert.True(differences is [], $"CASPAXOS_SEED repeats a seed.\n{string.Join('\n', differences.Take(40))}");
    }
}

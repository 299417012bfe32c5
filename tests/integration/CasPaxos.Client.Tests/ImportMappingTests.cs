using System.Text;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Moving;
using CasPaxos.Registers;
using Orleans.Storage;

namespace CasPaxos.Client.Tests;

/// <summary>An import from ADO.NET stores each row where its grain looks, or reports it.</summary>
public sealed class ImportMappingTests
{
    private const string Id = "0f8b6d2c1a5e4f0b9c3d77aa10e0b1f";

    /// <summary>The silos have baskets with integer keys, and orders and customers with Guids.</summary>
    private static readonly MappingCheck Shop = new(
        new([new("s", "basket", true), new("s", "order", false, true), new("s", "customer", false, true)]),
        new(
        [
            new("s", "basket", ["grains/cart", "archive/past"]),
            new("s", "order", ["grains/state"]),
            new("s", "customer", ["grains/state"]),
        ]));

    private static readonly MappingCheck NoSilos = new(new([]), new([]));

    [Theory]
    [InlineData("Refused Refused", "state=order:guid")]
    [InlineData("order Unmapped", "state=order:guid:Order")]
    [InlineData("order customer", "state=order:guid:Shop.Order", "state=customer:guid:Customer")]
    [InlineData("order customer", "state=order:guid:Order", "state=customer:guid")]
    [InlineData("order order", "state=order:guid:*")]
    public async Task Classes_tell_the_grain_types_of_one_state_apart(string expected, params string[] mappings) =>
        Assert.Equal(expected, await RunAsync(
            [Row("state", $"{Id}1", "Shop.Order, Shop"), Row("state", $"{Id}2", "Shop.Customer, Shop")], mappings));

    [Theory]
    [InlineData("Refused Refused Refused Refused")]
    [InlineData("Outdated plan Outdated Refused", "default")]
    [InlineData("plan Outdated plan town", "orleans3")]
    [InlineData("Outdated plan Outdated town", "default", "town=orleans3")]
    [InlineData("Outdated plan Outdated Outdated", "default", "town=default")]
    public async Task After_a_change_of_the_hasher_only_the_named_one_counts(string expected, params string[] hashers)
    {
        StockRow[] rows =
        [
            Row("plan", "1", hasher: StockHasher.Orleans3), Row("plan", "1"),
            Row("plan", "2", hasher: StockHasher.Orleans3), Row("town", "Oslo", hasher: StockHasher.Orleans3),
        ];

        Assert.Equal(expected, await RunAsync(rows, ["plan=plan:integer", "town=town:string"], hashers));
        Assert.Equal("plan town", await RunAsync(rows[2..], ["plan=plan:integer", "town=town:string"]));
    }

    [Theory]
    [InlineData("4321", "town Refused")]
    [InlineData("432a", "town town")]
    public async Task A_width_pads_a_word_only_among_hexadecimal_numbers(string other, string expected) => Assert.Equal(
        expected, await RunAsync([Row("town", $"0{other}"), Row("town", "ada")], ["town=town:string-lower/5"]));

    [Fact]
    public async Task The_rows_of_a_type_with_a_hasher_of_its_own_are_not_outdated()
    {
        StockRow[] rows = [Row("state", "1", "Plan", StockHasher.Orleans3), Row("state", "2", "Town")];
        string[] mappings = ["state=plan:integer:Plan", "state=town:integer:Town"];

        Assert.Equal("Refused town", await RunAsync(rows, mappings, ["default"]));
    }

    [Fact]
    public async Task A_move_that_skips_rows_refuses_a_mapping_without_any()
    {
        var mappings = StateMappings.Parse(["cart=basket:integer", "wishs=basket:integer"], anyHash: false);
        var census = new TableCensus(mappings, HasherChoice.Parse([]));
        await census.ReadAsync(new[] { Row("cart", "1"), Row("wishes", "1") }.ToAsyncEnumerable());

        MappingCheck.RequireRows(mappings, census);
        var refusal = Assert.Throws<AdminException>(() => MappingCheck.RequireRows(mappings, census, isFinal: true));

        Assert.Contains("no row of state 'wishs'", refusal.Message);
    }

    [Fact]
    public async Task Rows_of_one_grain_with_unchecked_hashes_are_refused()
    {
        var row = Row("plan", "1");
        StockRow[] rows = [row, row with { Key = row.Key with { Hash = 7 } }, row with { Key = new(0, 2, null, 7) }];

        Assert.Equal("Refused Refused plan", await RunAsync(rows, ["plan=plan:integer"], anyHash: true));
    }

    [Fact]
    public async Task The_states_of_Orleans_need_no_mapping_and_a_shortened_name_is_refused()
    {
        const string Checkpoint = "Orleans.Streams.StreamCheckpointerGrainState, Orleans.Streaming";
        StockRow[] rows =
        [
            Row("PubSubRendezvousGrain", "news/offers/1"),
            Row("state", "shop", "Orleans.Runtime.Versions.VersionStoreGrainState, Orleans.Runtime"),
            Row("chk", "1-s4-news1-0", Checkpoint),
            Row("Log`1[[System.Int32]]", "1"),
        ];

        Assert.Equal(
            "pubsubrendezvous versionstore stream.checkpoint Refused",
            await RunAsync(rows, ["state=order:string", "Log`1[[System.Int32]]=log:integer"]));
    }

    [Fact]
    public async Task An_erased_grain_is_not_imported() => Assert.Equal(
        "Refused plan", await RunAsync([Row("plan", "A"), Row("plan", "B")], ["plan=plan:integer"], erased: "plan/A"));

    [Theory]
    [InlineData("BasketGrain")]
    [InlineData("Basket")]
    [InlineData("basket ")]
    [InlineData("basketgrain")]
    public void The_name_of_a_class_needs_a_silo_that_knows_it_or_the_word_of_the_operator(string type)
    {
        var mappings = StateMappings.Parse([$"cart={type}:integer"], anyHash: false);

        var refusal = Assert.Throws<AdminException>(() => NoSilos.Resolve(mappings, isExact: false));

        Assert.Contains("write 'basket'", refusal.Message);
        Assert.Equal("basket", Shop.Resolve(mappings, isExact: false).All[0].Type);
        Assert.Equal(type, NoSilos.Resolve(mappings, isExact: true).All[0].Type);
    }

    [Theory]
    [InlineData(null, "cart=basket:integer", "1")]
    [InlineData(null, "state=order:guid:*", $"{Id}1")]
    [InlineData("no grain type 'baskt'", "cart=baskt:integer", "1")]
    [InlineData("another kind of keys", "cart=basket:string/1", "1")]
    [InlineData("--key-prefix archive", "past=basket:integer", "1")]
    [InlineData("may also belong to 'customer'", "state=order:guid", $"{Id}1")]
    [InlineData("have the service id 's'", "cart=basket:integer", "1", "former")]
    [InlineData("No row has the class", "cart=basket:integer:Kart", "1")]
    [InlineData("no row of state 'Cart'", "Cart=basket:integer", "1")]
    public async Task A_mapping_must_fit_the_table_and_the_classes_of_the_silos(
        string? problem, string mapping, string key, string service = "s")
    {
        var mappings = StateMappings.Parse([mapping], anyHash: false);
        var census = new TableCensus(mappings, HasherChoice.Parse([]));
        await census.ReadAsync(((string[])["cart", "past", "state"])
            .Select(state => Row(state, key) with { ServiceId = service }).ToAsyncEnumerable());

        var failure = Record.Exception(() =>
        {
            MappingCheck.RequireRows(mappings, census);
            Shop.RequireFit(mappings, census, "grains", isServiceNamed: false);
        });

        Assert.Equal(problem is null, failure is null);
        Assert.Contains(problem ?? "", failure?.Message ?? "");
    }

    [Theory]
    [InlineData("basket", "baskt", "Shop.BasketState, Shop")]
    [InlineData("basket", "bakset", "Shop.Basket, Shop")]
    [InlineData("basket", "baskett", null, "basket")]
    [InlineData("basket", "baskets", null, "basket")]
    [InlineData("content", "contemt", null)]
    [InlineData(null, "basket", "Shop.CasketState, Shop", "basket")]
    [InlineData(null, "baskets", "Shop.Basket, Shop")]
    [InlineData(null, "schedule", "Shop.SchedulerState, Shop")]
    [InlineData(null, "cart", "Shop.Card, Shop")]
    [InlineData(null, "trolley", "Shop.Basket, Shop", "order")]
    public async Task Without_silos_a_type_that_nearly_has_a_name_from_the_tables_is_a_typo(
        string? meant, string type, string? payload, string reminded = "other")
    {
        var mappings = StateMappings.Parse([$"content={type}:integer"], anyHash: false);
        var census = new TableCensus(mappings, HasherChoice.Parse([]));
        await census.ReadAsync(new[] { Row("content", "1", payload) }.ToAsyncEnumerable());
        var grain = GrainId.Create(reminded, "1");
        StockReminder[] reminders = [new("s", $"{grain}", "due", default, default, grain.GetUniformHashCode(), "0")];

        var failure = Record.Exception(() => NoSilos.RequireSpelling(mappings, census, reminders));

        Assert.Equal(meant is null, failure is null);
        Assert.Contains(meant is null ? "" : $"misspelling of '{meant}'", failure?.Message ?? "");
        new MappingCheck(new([new("s", type, true)]), new([])).RequireSpelling(mappings, census, reminders);
    }

    [Fact]
    public async Task A_move_ends_without_a_skipped_class_but_no_run_hides_the_failures_of_another_class()
    {
        var registers = KeyKindTests.NewCluster();
        var move = MoveRecord.Begin(new("s", "Default", "grains"), default) with { Stage = MoveStage.Moving };
        await registers.PutAsync(move.Subject.Key, move.Encode());
        StockRow[] rows = [Row("state", "1", "Order"), Row("state", "2", "Customer")];
        var (order, customer) = ("state=order:integer:Order", "state=customer:integer:Customer");

        Assert.False(await IsCopiedAsync(skips: false, 1024, order));
        Assert.True(await IsCopiedAsync(skips: true, 1024, order));
        Assert.False(await IsCopiedAsync(skips: true, bytesMax: 1, customer));
        Assert.False(await IsCopiedAsync(skips: true, 1024, order));
        Assert.True(await IsCopiedAsync(skips: false, 1024, order, customer));

        async Task<bool> IsCopiedAsync(bool skips, int bytesMax, params string[] texts)
        {
            var mappings = StateMappings.Parse(texts, anyHash: false);
            var census = new TableCensus(mappings, HasherChoice.Parse([]));
            var settings = new ImportSettings("grains", bytesMax, Overwrite: false, DryRun: false, IsMoving: true);
            var import = new StateImport(registers, mappings, census, settings, static (_, _, _) => { });
            await census.ReadAsync(rows.ToAsyncEnumerable());
            await import.RunAsync(rows.ToAsyncEnumerable(), default);
            await new ImportDuringMove(registers, [move], dryRun: false, TimeSpan.FromMinutes(1))
                .ReportAsync(import, census, ["state"], missed: skips ? [] : ["state"], finished: true);
            return (await MoveRecord.ListAsync(registers, "s", default)).Single().Record.IsCopied;
        }
    }

    [Fact]
    public void The_hashes_of_Orleans_3_are_those_of_its_hasher()
    {
        var (random, picker) = (new Random(1), new Orleans3CompatibleStorageHashPicker());
        for (var length = 1; length < 60; length++)
        {
            var text = $"x{random.GetHexString(length)}";
            var hasher = picker.PickHasher("s", "p", "state", GrainId.Create("any", text), new GrainState<int>());

            Assert.Equal(
                hasher.Hash([.. Encoding.UTF8.GetBytes(text).Reverse()]),
                StockKey.Of(IdSpan.Create(text), StockHasher.Orleans3).Hash);
            Assert.Equal(
                StockHasher.Orleans3,
                StockHash.Identify(text, picker.HashProviders.Single().Hash(Encoding.UTF8.GetBytes(text))));
        }
    }

    [Fact]
    public void Any_text_is_a_mapping_that_prints_as_it_was_written_or_is_invalid_and_any_payload_is_read()
    {
        var (random, valid) = (new Random(2), 0);
        string[] pieces = ["a", "=", ":", ":guid", ":string", "/5", "+string", "*", "[", "`", "\"", "\\", "\n"];
        for (var round = 0; round < 5000; round++)
        {
            var text = $"a=b{string.Concat(random.GetItems(pieces, random.Next(6)))}";
            var failure = Record.Exception(() => Assert.Equal(text, $"{StateMapping.Parse(text)}"));

            Assert.True(failure is null or AdminException, $"{text}: {failure}");
            Assert.NotNull(PayloadClass.Of(Encoding.UTF8.GetBytes($$"""{"a":[{}],"$type":"{{text}}"}""")));
            valid += failure is null ? 1 : 0;
        }

        Assert.InRange(valid, 100, 4900);
    }

    private static StockRow Row(
        string state, string key, string? type = null, StockHasher hasher = StockHasher.Default) =>
        new(
            "s",
            state,
            StockKey.Of(IdSpan.Create(key), hasher),
            Encoding.UTF8.GetBytes(type is null ? "\0" : $$"""{"$id":"1","Age":{},"$type":"{{type}}"}"""))
        {
            StateHash = StockHash.Of(Encoding.UTF8.GetBytes(state), hasher),
        };

    /// <summary>Returns for each row the grain type that gets it, or else its result.</summary>
    private static async Task<string> RunAsync(
        StockRow[] rows, string[] texts, string[]? hashers = null, bool anyHash = false, string? erased = null)
    {
        var (mappings, results) = (StateMappings.Parse(texts, anyHash), new List<string>());
        var census = new TableCensus(mappings, HasherChoice.Parse(hashers ?? []));
        await census.ReadAsync(rows.ToAsyncEnumerable());
        var settings = new ImportSettings("grains", 1024, Overwrite: false, DryRun: true)
        {
            WasErased = (grain, _) => $"{grain}" == erased,
        };
        var registers = new StateImportTests.Registers(
            [.. rows.Select<StockRow, Func<Changes.Change, Outcome>>(
                static _ => static _ => new Outcome.Applied(ETag.Absent, default))]);
        var import = new StateImport(registers, mappings, census, settings, (result, name, _) =>
            results.Add(result == RowResult.Created ? name.Split('/')[2] : $"{result}"));
        foreach (var row in rows)
        {
            await import.RunAsync(new[] { row }.ToAsyncEnumerable(), CancellationToken.None);
        }

        return string.Join(' ', results);
    }
}

using System.Globalization;
using CasPaxos.Changes;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>A key with digits is refused only if it may mean two grains (rules 50 and 52).</summary>
public sealed class KeyKindTests
{
    private const string Refused = "refused";

    private RegisterClient _registers = NewCluster();

    [Theory]
    [InlineData("text", "42", "42", "42", "42")]
    [InlineData("text", "42", "42 2A", "42", "42")]
    [InlineData("text", "42", "2A", null, null)]
    [InlineData("text", "7001+eu", "7001+eu 1B59+eu", "7001+eu", "7001+eu")]
    [InlineData("text", "007", "007 7", "007", "007")]
    [InlineData("text", "-5", "-5", "-5", "-5")]
    [InlineData("text", "+4930123456", "+4930123456", "+4930123456", "+4930123456")]
    [InlineData("integer", "10", "10", Refused, Refused)]
    [InlineData("integer", "10+eu", "10+eu A+eu", Refused, Refused)]
    [InlineData("integer", "10", "A", "A", Refused)]
    [InlineData("integer", "10 ", "A", "A", Refused)]
    [InlineData("integer", "10+eu", "10+eu ada", Refused, Refused)]
    [InlineData("integer", "-1", "FFFFFFFFFFFFFFFF", "FFFFFFFFFFFFFFFF", "FFFFFFFFFFFFFFFF")]
    [InlineData("integer text", "42", "42 ada", Refused, Refused)]
    [InlineData("", "42", "42", Refused, Refused)]
    [InlineData("", "42", "42 ada", "42", "42")]
    [InlineData("", "42", "42 2A ada", Refused, Refused)]
    [InlineData("", "42", "2A ada", "2A", Refused)]
    [InlineData("", "10", "10 B leftover", Refused, Refused)]
    [InlineData("", "007", "007", "007", "007")]
    [InlineData("", "1234567890123456789", "1234567890123456789", "1234567890123456789", "1234567890123456789")]
    [InlineData("", "7001+eu", "1", null, null)]
    public async Task The_kind_of_key_decides(string kinds, string key, string stored, string? undone, string? deleted)
    {
        await DeclareAsync(kinds);
        await StoreAsync(stored.Split(' ').Select(static one => $"order/{one}"));

        Assert.Equal((undone, deleted), (await UndoAsync($"order/{key}"), await ForgetAsync($"order/{key}")));
    }

    [Fact]
    public async Task A_backup_alone_shows_that_keys_are_strings()
    {
        using var folder = new TemporaryFolder("caspaxos-keys-");
        await DeclareAsync("text");
        await StoreAsync(["order/42", "order/2A"]);
        var header = await Exporter.DescribeAsync(_registers, ExportKind.Backup, prefix: "", default);
        var lines = Exporter.LinesOf(await _registers.ListAsync(new ListQuery("grains/") { WithValues = true }));
        await using (var file = File.Create(folder.PathOf("backup")))
        {
            await new ExportContent(header, lines).WriteAsync(file, new Pace(_registers.Time), default);
        }

        var shown = await Cli.RunAsync(["undo", folder.PathOf("backup"), "--grain", "order/42", "--show"]);

        Assert.True(shown.ExitCode == 0, shown.Errors);
        Assert.Contains("order/42", shown.Text);
        Assert.DoesNotContain("order/2A", shown.Text);
    }

    [Fact]
    public async Task A_text_key_is_found_behind_many_numbers()
    {
        await StoreAsync(Enumerable.Range(0, 300).Select(static i => $"order/{i}").Append("order/ada"));

        Assert.Equal("42", await ForgetAsync("order/42"));
    }

    [Fact]
    public async Task After_the_grain_10_was_forgotten_a_leftover_does_not_make_the_grain_16_a_string()
    {
        await StoreAsync(["order/10", "order/leftover"]);
        await ForgottenNames.AddAsync(_registers, new("shop", GrainType.Create("order"), IdSpan.Create("A")), default);

        Assert.Equal(Refused, await ForgetAsync("order/10"));
    }

    [Fact]
    public async Task A_grain_that_is_named_wins_over_one_of_a_similar_type()
    {
        await StoreAsync(["box/a", "box`1[[int]]/a", "box`1[[int]]/b"]);

        Assert.Equal(("a", "a"), (await UndoAsync("BoxGrain/a"), await ForgetAsync("BoxGrain/a")));
        Assert.Equal((Refused, Refused), (await UndoAsync("BoxGrain/b"), await ForgetAsync("BoxGrain/b")));
    }

    [Theory]
    [InlineData("eu/42")]
    [InlineData("eu/ada")]
    public void A_journal_belongs_to_the_grain_whose_key_has_the_slash(string key)
    {
        var target = new UndoTarget(GrainSelector.ReadGrain($"order/{key}", GrainNotation.Any), "shop");

        target.Take($"{StoredKinds.Journals.Prefix}shop/Default/order/{key}", default);

        Assert.Equal(GrainId.Create("order", key), target.Choose(changes: true).Single().Id);
    }

    [Fact]
    public async Task No_command_takes_another_grain_than_the_typed_one_and_a_declared_string_is_never_refused()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            _registers = NewCluster();
            var random = new Random(seed);
            var (isInteger, isDeclared, number) = (random.Next(2) == 0, random.Next(2) == 0, random.Next(-2, 40));
            var extension = random.Next(2) == 0 ? "" : "+eu";
            var typed = number.ToString(CultureInfo.InvariantCulture) + extension;
            var hexadecimal = $"{GrainIdKeyExtensions.CreateIntegerKey(number)}{extension}";
            string[] possible = isInteger && number < 0 ? [hexadecimal] : [typed, hexadecimal, isInteger ? "1" : "a"];
            var stored = possible.Where(_ => random.Next(2) == 0).ToList();
            await DeclareAsync(!isDeclared ? "" : isInteger ? "integer" : "text");
            await StoreAsync(stored.Select(static key => $"order/{key}"));

            var deleted = await ForgetAsync($"order/{typed}");

            var meant = isInteger ? hexadecimal : typed;
            var isClear = isDeclared && !isInteger && stored.Contains(typed);
            Assert.True(deleted == meant || (deleted is null or Refused && !isClear), $"Seed {seed}: {deleted}");
        }
    }

    [Fact]
    public async Task A_deleted_grain_is_told_from_a_misspelt_one_also_after_its_tombstone_is_erased()
    {
        await StoreAsync(["order/ada", "order/42"]);
        await ForgottenNames.AddAsync(_registers, new("shop", GrainType.Create("order"), IdSpan.Create("42")), default);
        await _registers.DeleteAsync(new("grains/shop/order/ada/state"));
        await _registers.DeleteAsync(new("grains/shop/order/42/state"));
        await _registers.EraseAsync(new("grains/shop/order/42/state"));

        Assert.Equal("order/ada", await FindDeletedAsync("OrderGrain/ada", "shop"));
        Assert.Equal("order/42", await FindDeletedAsync("order/42", service: null));
        Assert.Null(await FindDeletedAsync("order/42", "another"));
        Assert.Null(await FindDeletedAsync("order/Ada", "shop"));
        Assert.Null(await FindDeletedAsync("ordre/ada", "shop"));

        async Task<string?> FindDeletedAsync(string text, string? service)
        {
            var search = new ForgetSearch(_registers, GrainSelector.ReadGrain(text, GrainNotation.Any), service);
            Assert.Empty((await search.FindAsync(deletes: true, default)).Preview.Changes);
            return (await search.FindDeletedAsync(default))?.ToString();
        }
    }

    internal static RegisterClient NewCluster()
    {
        var slot = Guid.NewGuid();
        return new(
            Configuration.Majority(Guid.NewGuid(), epoch: 1, [slot]),
            [new MemoryAcceptor(slot)],
            options: new() { Timeout = TimeSpan.FromMinutes(1) });
    }

    private static async Task<string?> KeyOfAsync(Func<Task<SelectedGrain?>> choose)
    {
        try
        {
            return (await choose())?.Key?.ToString();
        }
        catch (AdminException refusal) when (refusal.Message.Contains("--exact", StringComparison.Ordinal))
        {
            return Refused;
        }
    }

    private async Task DeclareAsync(string kinds)
    {
        foreach (var kind in kinds.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            await DeclaredKeys.AddAsync(_registers, [new("shop", "order", IsInteger: kind == "integer")], default);
        }
    }

    private Task<Outcome[]> StoreAsync(IEnumerable<string> grains) => Task.WhenAll(grains.Distinct().Select(
        async grain =>
            await _registers.ExecuteAsync(new($"grains/shop/{grain}/state"), new Change.Put(new byte[] { 1, 0 }))));

    /// <returns>The key of the grain whose data would be deleted.</returns>
    private Task<string?> ForgetAsync(string text) => KeyOfAsync(async () =>
    {
        var search = new ForgetSearch(_registers, GrainSelector.ReadGrain(text, GrainNotation.Any), serviceId: null);
        var (grain, preview) = await search.FindAsync(deletes: true, default);
        return preview.Changes.Count > 0 ? grain : null;
    });

    private Task<string?> UndoAsync(string text) => KeyOfAsync(async () =>
    {
        var target = new UndoTarget(GrainSelector.ReadGrain(text, GrainNotation.Any), serviceId: null);
        await target.SurveyAsync(_registers, default);
        var taken = await _registers.ListAllAsync("grains/").Where(one => target.Take(one.Key.Text, default))
            .Select(static one => GrainOwner.Of(one.Key.Text, default)!.Id).ToListAsync();
        var grain = target.Choose(changes: true).SingleOrDefault();
        Assert.All(taken, id => Assert.Equal(grain!.Id, id));
        return grain;
    });
}

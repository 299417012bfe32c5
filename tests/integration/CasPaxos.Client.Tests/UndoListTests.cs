using System.Text;
using CasPaxos.Changes;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>The undo of a list plans exactly its grains, however the list was saved (rule 50).</summary>
public sealed class UndoListTests : IDisposable
{
    private static readonly string[] Grains =
        ["order/A", "order/10", "tag/a,b", "tag/ada", "tag/ada ", "tag/eu/bob", "tag/id"];

    private readonly RegisterClient _registers = KeyKindTests.NewCluster();
    private readonly TemporaryFolder _folder = new("caspaxos-undo-list-");
    private string _then = """{"Total":1}""";
    private string _now = """{"Total":2}""";

    [Theory]
    [InlineData("order/A\ntag/a,b", "order/A|tag/a,b")]
    [InlineData("tag/a,b\r\n\r\n  \r\n\uFEFForder/A \r\norder/A\r\n", "order/A|tag/a,b")]
    [InlineData("Grain\r\"tag/a,b\"\r'order/A'", "order/A|tag/a,b")]
    [InlineData("\"grain_type\",\"grain_key\",\"note\"\n\"tag\",\"a,b\",\"\"\n,,\norder, 10,x", "order/10|tag/a,b")]
    [InlineData("Key;Type;\nA;order;\nKey;Type;\neu/bob;tag;", "order/A|tag/eu/bob")]
    [InlineData("order,A\ntag,eu/bob", "order/A|tag/eu/bob")]
    [InlineData("order\tA\ntag\ta,b", "order/A|tag/a,b")]
    [InlineData("grain_type  grain_key\norder       10\ntag  $'ada\\u0020'", "order/10|tag/ada ")]
    [InlineData("grain_type || '/' || grain_key\norder/10", "order/10")]
    [InlineData("key\ngrains/shop/order/10/state\ngrains/shop/tag/ada%20/state", "order/10|tag/ada ")]
    [InlineData("""{"columns":["service","grain_key","grain_type"],"rows":[["shop","ada ","tag"]]}""", "tag/ada ")]
    [InlineData("id\nA", "order/A", "order")]
    [InlineData("grain_type/grain_key\ntag/$'ada\\u0020'", "tag/ada ")]
    [InlineData("grain_key\n10", "order/10", "order")]
    [InlineData("a,b\neu/bob", "tag/a,b|tag/eu/bob", "tag")]
    public async Task A_list_means_its_grains_and_no_others(string list, string meant, string? type = null)
    {
        using var undo = await PlanAsync(list, type);

        Assert.Equal(meant, string.Join('|', undo.Plan.Changes.Select(static change => change.Owner!.Grain)));
    }

    [Theory]
    [InlineData("", "The list has no grains")]
    [InlineData("\r\n,,\r\n", "The list has no grains", "order")]
    [InlineData("id\nada", "Line 1 of list may be a header, or the grain tag/id", "tag")]
    [InlineData("id\n", "The list has no grains", "order")]
    [InlineData("grain_key\n", "The list has no grains", "order")]
    [InlineData("""{"columns":["grain_key"],"rows":[]}""", "The list has no grains", "order")]
    [InlineData("""{"columns":["grain_key"],"rows":[["A"],""", "not the whole result", "order")]
    [InlineData("order/A\n\norder", "Line 3 of list has 'order', but")]
    [InlineData("order/A\norder/", "Line 2 of list has 'order/', but")]
    [InlineData("orderA\norder/A", "Line 1 of list has 'orderA', but")]
    [InlineData("order/A\n\"order/10", "Line 2 of list has a quote")]
    [InlineData("type,key\ntag,ada,b", "Line 2 of list has 3 columns instead of 2")]
    [InlineData("total  grain_key  count\n       A          10", "Line 2 of list has 2 columns", "order")]
    [InlineData("grain_type  integer_key\norder  10", "Line 1 of list has no column grain_key")]
    [InlineData("type,key\ntag,ada", "Leave out --grain-type", "order")]
    [InlineData("service,type,key\nshop,tag,ada\nbank,tag,ada", "Line 3 of list is of the service 'bank'")]
    [InlineData("order/A\norder/B", "Line 2 of list: 'order/B' has stored nothing")]
    [InlineData("order/A\norder\t10", "Line 2 of list has 2 columns")]
    [InlineData("tag\tada\norder\t10", "Line 2 of list: Nothing was changed. This can mean order/10 or order/A")]
    [InlineData("tag/ada ", "Line 1 of list: Nothing was changed. This can mean tag/ada")]
    public async Task A_wrong_list_is_refused_before_anything_is_written(string list, string error, string? type = null)
    {
        var refusal = await Assert.ThrowsAsync<AdminException>(() => PlanAsync(list, type, applies: true));

        Assert.Contains(error, refusal.Message);
        Assert.Null((await UndoNotices.In(_registers).ReadAsync(default)).Value);
    }

    [Fact]
    public async Task The_plan_has_the_members_that_differ_without_the_names_of_types()
    {
        _then = """{"$id":"1","$type":"Order","Total":42,"Lines":{"$type":"L","$values":[{"$id":"2","N":1}]},"A":0}""";
        _now = """{"$id":"1","$type":"Order","Total":0,"Lines":{"$type":"L","$values":[{"$id":"7","N":2},3]},"A":0}""";

        using var undo = await PlanAsync("order/A");

        Assert.Equal(
            [new("Total", "0", "42"), new("Lines[0].N", "2", "1"), new("Lines[1]", "3", null)],
            Assert.Single(undo.Plan.Changes).Members!);
        Assert.DoesNotContain("$", Encoding.UTF8.GetString(Documents.Write(undo.Plan.Changes)));
    }

    [Fact]
    public async Task A_state_that_differs_only_in_its_type_shows_that()
    {
        _then = """{"$type":"Paid","Total":1}""";
        _now = """{"$type":"Refunded","Total":1}""";

        using var undo = await PlanAsync("order/A");

        var change = Assert.Single(undo.Plan.Changes);
        Assert.Equal((_now, _then), (change.Now, change.Then));
    }

    [Fact]
    public async Task A_list_leaves_an_erased_grain_out()
    {
        await ForgottenNames.AddAsync(_registers, new("shop", GrainType.Create("tag"), IdSpan.Create("ada")), default);

        using var undo = await PlanAsync("order/A\ntag/ada");

        Assert.Equal([UndoAction.Change, UndoAction.Keep], undo.Plan.Changes.Select(static change => change.Action));
    }

    [Fact]
    public async Task One_file_takes_the_list_back_and_no_other_grain()
    {
        using var undo = await PlanAsync("order/A\ntag/ada");
        var saved = new BackupSource((await undo.SaveAsync(_folder.PathOf("saved"), static _ => { }, default))!);

        using var back = Open("tag/ada\norder/A");
        await back.PlanAsync(new(saved, static _ => { }), applies: false, default);
        using var other = Open("order/A\ntag/a,b");
        var refusal = await Assert.ThrowsAsync<AdminException>(
            () => other.PlanAsync(new(saved, static _ => { }), applies: false, default));

        Assert.Equal((2, 0), (back.Plan.Unchanged, back.Plan.Changes.Count));
        Assert.Matches("only what an undo of the list [0-9a-f]{12} of 2 grains has replaced", refusal.Message);
    }

    public void Dispose() => _folder.Dispose();

    private static RegisterKey KeyOf(string grain) =>
        new(GrainStateKey.PrefixOf("grains", "shop", GrainId.Parse(grain)) + "state");

    private static byte[] StateOf(string json) => [1, 0, .. Encoding.UTF8.GetBytes(json)];

    private UndoSession Open(string list, string? type = null)
    {
        var reader = new GrainListReader("list", GrainNotation.Any, type, service: null);
        return new(_registers, new(reader.Read(list), reader.Service), new(_registers), new(TimeProvider.System));
    }

    private async Task<UndoSession> PlanAsync(string list, string? type = null, bool applies = false)
    {
        var keys = Grains.Select(KeyOf).Order().ToList();
        await Task.WhenAll(keys.Select(async key => await _registers.ExecuteAsync(key, new Change.Put(StateOf(_now)))));
        var header =
            new ExportHeader(1, ExportKind.Backup, _registers.Configuration.ClusterId, DateTimeOffset.UnixEpoch, "", 0);
        await using (var file = File.Create(_folder.PathOf("backup")))
        {
            var lines = keys.Select(key => ExportLine.Of(key, new(Guid.NewGuid(), 1), StateOf(_then)));
            await new ExportContent(header, lines).WriteAsync(file, new Pace(TimeProvider.System), default);
        }

        var undo = Open(list, type);
        await undo.PlanAsync(new(new BackupSource(_folder.PathOf("backup")), static _ => { }), applies, default);
        return undo;
    }
}

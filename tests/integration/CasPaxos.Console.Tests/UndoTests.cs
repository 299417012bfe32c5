using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using CasPaxos.Orleans;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.EventSourcing;
using Orleans.Journaling;
using static System.FormattableString;

#pragma warning disable ORLEANSEXP005

namespace CasPaxos.Console.Tests;

public sealed class UndoTests : IDisposable
{
    private readonly TemporaryFolder _folder = new("caspaxos-undo-");

    private string Place => _folder.PathOf("place");

    [Fact]
    public async Task An_undo_brings_back_all_of_one_active_grain_and_nothing_of_its_neighbour()
    {
        await using var app = await StartAsync();
        var (one, ten) = (app.Client.GetGrain<ILedgerGrain>("1"), app.Client.GetGrain<ILedgerGrain>("10"));
        await Task.WhenAll(one.BookAsync("<b>right</b>", 2_000_000), ten.BookAsync("right", 0));
        var (before, at) = (await one.DescribeAsync(), await BackUpAsync(app));
        await Task.WhenAll(one.BookAsync("wrong", 1_500_000), ten.BookAsync("later", 0), one.NoteAsync());
        var (damaged, neighbour) = (await one.DescribeAsync(), await ten.DescribeAsync());
        string[] undo = ["undo", Place, "--at", at, "--grain", "LedgerGrain/1"];

        var preview = await app.RunAsync(0, undo);
        var shown = await app.RunAsync(0, [.. undo, "--show"]);
        var page = await app.Browser.GetStringAsync($"history?type=ledger&id=1&at={Uri.EscapeDataString(at)}");
        Assert.Equal(damaged, await one.DescribeAsync());
        var applied = await app.RunAsync(0, [.. undo, "--apply", "--save", _folder.PathOf()]);

        Assert.Equal((before, neighbour), (await one.DescribeAsync(), await ten.DescribeAsync()));
        Assert.Matches("change\tledger/1, state last\n  \\[0]: now \"wrong\", then \"<b>right", preview);
        Assert.All(
            ["change\tledger/1, events", "delete\tledger/1, state note", "create\tledger/1, reminder <b>right</b>",
                "delete\tledger/1, reminder wrong", "a large value of 2,000,", "Nothing was changed"],
            text => Assert.True(preview.Contains(text, StringComparison.Ordinal), preview));
        Assert.Matches("ledger/1, events\n.*\n  0 .*<b>right</b>(?s:.*?)[a-zA-Z0-9]{100000}", shown);
        Assert.Contains("&lt;b&gt;right", page, StringComparison.Ordinal);
        Assert.Contains("3 changed, 1 created, 2 deleted", applied, StringComparison.Ordinal);
        Assert.Contains(
            $"to undo ledger/1 to {at[..19]}", await app.RunAsync(0, "cluster", "history"), StringComparison.Ordinal);
        await one.BookAsync("afterwards", 0);
        Assert.StartsWith("2 events", await one.DescribeAsync(), StringComparison.Ordinal);
        Assert.Contains(
            "action=\"history\"",
            await app.Browser.GetStringAsync("grains?type=ledger&id=1"),
            StringComparison.Ordinal);
        Assert.Contains(
            "newest restore point", await app.Browser.GetStringAsync("cluster"), StringComparison.Ordinal);
        Assert.Equal(
            HttpStatusCode.BadRequest,
            (await app.Browser.GetAsync("history?type=ledger&id=1&at=2001-01-01")).StatusCode);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_undo_takes_a_whole_type_or_one_key_and_never_guesses_a_grain()
    {
        await using var app = await StartAsync();
        var shelves = Enumerable.Range(0, 20).Select(i => app.Client.GetGrain<IShelfGrain>(i)).ToList();
        await Task.WhenAll(shelves[..18].Select(shelf => shelf.AddAsync()));
        await Task.WhenAll(app.RunAsync(0, "put", "limit", "1"), app.RunAsync(0, "put", "limits", "1"));
        string[] undo = ["undo", Place, "--at", await BackUpAsync(app), "--apply", "--save", _folder.PathOf()];
        await Task.WhenAll(shelves.Select(shelf => shelf.AddAsync()));
        await Task.WhenAll(app.RunAsync(0, "put", "limit", "2"), app.RunAsync(0, "put", "limits", "2"));

        Assert.Contains(
            "shelf/10 or shelf/A", await app.RunAsync(1, [.. undo, "--grain", "shelf/10"]), StringComparison.Ordinal);
        await app.RunAsync(3, [.. undo, "--grain", "shelf/99999"]);
        await app.RunAsync(0, [.. undo, "--grain", "shelf/10", "--exact"]);
        Assert.Equal((2, 1), (await shelves[10].CountAsync(), await shelves[16].CountAsync()));
        await app.RunAsync(0, [.. undo, "--grain-type", "ShelfGrain"]);
        await app.RunAsync(0, [.. undo, "--key", "limit"]);

        var counts = await Task.WhenAll(shelves.Select(shelf => shelf.CountAsync()));
        Assert.Equal([.. Enumerable.Repeat(1, 18), 0, 0], counts);
        Assert.Equal(
            ("1", "2"),
            ((await app.RunAsync(0, "get", "limit")).Trim(), (await app.RunAsync(0, "get", "limits")).Trim()));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_grain_that_writes_only_when_it_deactivates_does_not_bring_the_damage_back()
    {
        await using var app = await StartAsync();
        var lazy = app.Client.GetGrain<ILazyGrain>("1");
        await lazy.SetAsync("right", writes: true);
        var at = await BackUpAsync(app);
        await lazy.SetAsync("wrong", writes: false);

        var undone = await app.RunAsync(
            0, "undo", Place, "--at", at, "--grain", "lazy/1", "--apply", "--save", _folder.PathOf());

        Assert.Equal("right", await lazy.GetAsync());
        Assert.Contains("The continuous backup holds the data", await app.RunAsync(0, "forget", "--grain", "lazy/1"));
        var takeBack = Regex.Match(undone, "To take this back: caspaxos (.*) --timeout 60").Groups[1].Value;
        await app.RunAsync(0, [.. takeBack.Split(' '), "--save", _folder.PathOf()]);
        Assert.Equal("wrong", await lazy.GetAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_undo_takes_the_grains_of_a_query_from_a_pipe_and_one_file_takes_it_back()
    {
        await using var app = await StartAsync();
        var grains = Array.ConvertAll(["10", "ada ", "later", "ada", "A"], id => app.Client.GetGrain<ILazyGrain>(id));
        await Task.WhenAll(grains.Except([grains[2]]).Select(grain => grain.SetAsync("right", writes: true)));
        var undo = $"caspaxos undo {Place} --at {await BackUpAsync(app)} --save {_folder.PathOf()}";
        await Task.WhenAll(grains.Select((grain, i) => grain.SetAsync(i < 3 ? "wrong" : "unwritten", writes: i < 3)));
        const string Query = "caspaxos sql \"select grain_type, grain_key from states where state ->> 0 = 'wrong'\"";
        var list = _folder.PathOf("list");

        await app.RunInShellAsync(3, $"true | {undo} --grain-type lazy --grains - --apply");
        var preview = await app.RunInShellAsync(0, $"{Query} --json | {undo} --grains -");
        var named = await app.RunInShellAsync(0, $"{undo} --grain lazy/10 --grain lazy/later --exact");
        var applied = await app.RunInShellAsync(0, $"{Query} | tee {list} | {undo} --grains - --apply");
        var repeated = await app.RunInShellAsync(0, $"{undo} --grains {list} --apply");

        Assert.Contains("2 changed, 0 created, 1 deleted", preview);
        Assert.Contains("1 changed, 0 created, 1 deleted", named);
        Assert.Contains("0 changed, 0 created, 0 deleted, 2 unchanged", repeated);
        Assert.Equal(("right", "right"), (await grains[0].GetAsync(), await grains[1].GetAsync()));

        // A deactivation would have made the others write.
        Assert.DoesNotContain("unwritten", await app.RunAsync(0, "sql", "select state from states"));
        Assert.Single(Directory.GetFiles(_folder.PathOf(), "caspaxos-undo-*"));
        Assert.Contains("The undo file", await app.RunAsync(0, "forget", "--grain", "lazy/ada"));
        var takeBack = Regex.Match(applied, "To take this back: (.*) --timeout 60").Groups[1].Value;
        await app.RunInShellAsync(0, $"{takeBack} --save {_folder.PathOf()}");
        Assert.Equal(["wrong", "wrong", "wrong"], await Task.WhenAll(grains[..3].Select(grain => grain.GetAsync())));
    }

    public void Dispose() => _folder.Dispose();

    private Task<OperatedApplication> StartAsync() => OperatedApplication.StartAsync(silo => silo
        .AddCasPaxosGrainStorageAsDefault().AddCasPaxosLogConsistencyProviderAsDefault().AddCasPaxosJournalStorage()
        .UseCasPaxosReminders()
        .Configure<CasPaxosOptions>(options =>
            (options.ContinuousBackup, options.ContinuousBackupInterval, options.BackupInterval) =
            (Place, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1))));

    /// <summary>Waits for a moment after the present, and returns it.</summary>
    private async Task<string> BackUpAsync(OperatedApplication app)
    {
        var now = DateTime.UtcNow;
        await Eventually.HoldsAsync(() => Task.FromResult(Directory.Exists(Place) && Directory
            .EnumerateFiles(Place, "*.gz", SearchOption.AllDirectories)
            .Any(path => string.CompareOrdinal(
                Path.GetFileName(path)[11..], Invariant($"{now:yyyyMMdd'T'HHmmss.fff}~")) > 0)));
        return (string)JsonNode.Parse(await app.RunAsync(0, "backups", Place, "--json"))!
            ["ranges"]!.AsArray()[^1]!["to"]!;
    }
}

public interface ILedgerGrain : IGrainWithStringKey
{
    Task BookAsync(string text, int attachmentBytes);

    Task NoteAsync();

    Task<string> DescribeAsync();
}

public sealed class LedgerGrain(
    [PersistentState("last")] IPersistentState<List<string>> last,
    [PersistentState("attachment")] IPersistentState<List<string>> attachment,
    [PersistentState("note")] IPersistentState<List<string>> note)
    : JournaledGrain<List<string>, string>, ILedgerGrain, IRemindable
{
    /// <summary>So many that an attachment is not compressed, and needs parts.</summary>
    private const string Letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

    public async Task BookAsync(string text, int attachmentBytes)
    {
        RaiseEvent(text);
        (last.State, attachment.State) = ([text], [Random.Shared.GetString(Letters, attachmentBytes)]);
        await Task.WhenAll(ConfirmEvents(), last.WriteStateAsync(), attachment.WriteStateAsync());
        await Task.WhenAll((await this.GetReminders()).Select(this.UnregisterReminder));
        await this.RegisterOrUpdateReminder(text, TimeSpan.FromDays(1), TimeSpan.FromDays(1));
    }

    public Task NoteAsync() => note.WriteStateAsync();

    public async Task<string> DescribeAsync() =>
        $"{State.Count} events, {last.State[0]}, {attachment.State[0].Length} bytes, note {note.RecordExists}, " +
        $"reminder {(await this.GetReminders()).Single().ReminderName}";

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;

    protected override void TransitionState(List<string> state, string @event) => state.Add(@event);
}

public interface IShelfGrain : IGrainWithIntegerKey
{
    Task AddAsync();

    Task<int> CountAsync();
}

public sealed class ShelfGrain([FromKeyedServices("books")] IDurableList<string> books) : DurableGrain, IShelfGrain
{
    public async Task AddAsync()
    {
        books.Add("book");
        await WriteStateAsync();
    }

    public Task<int> CountAsync() => Task.FromResult(books.Count);
}

public interface ILazyGrain : IGrainWithStringKey
{
    Task SetAsync(string text, bool writes);

    Task<string> GetAsync();
}

public sealed class LazyGrain([PersistentState("text")] IPersistentState<List<string>> stored) : Grain, ILazyGrain
{
    public Task SetAsync(string text, bool writes)
    {
        stored.State = [text];
        return writes ? stored.WriteStateAsync() : Task.CompletedTask;
    }

    public Task<string> GetAsync() => Task.FromResult(stored.State[0]);

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        stored.WriteStateAsync(cancellationToken);
}

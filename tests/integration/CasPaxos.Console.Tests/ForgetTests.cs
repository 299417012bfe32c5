using System.Text.Json.Nodes;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.EventSourcing;
using Orleans.Journaling;
using Orleans.Transactions.Abstractions;

#pragma warning disable ORLEANSEXP005

namespace CasPaxos.Console.Tests;

[Collection(nameof(SharedApplication))]
public sealed class ForgetTests(SharedApplication shared) : IDisposable
{
    private const string Secret = "Lovelace Street 12";

    private readonly TestScope _scope = new();

    [Fact]
    public Task A_silo_forgets_all_of_an_active_grain_and_no_file_has_its_data_after_a_purge() =>
        ForgetAndPurgeAsync(dataEnds: false);

    [Fact]
    [Trait("Category", "Slow")]
    public Task So_it_does_if_its_states_expire_and_its_journal_is_trimmed() => ForgetAndPurgeAsync(dataEnds: true);

    private async Task ForgetAndPurgeAsync(bool dataEnds)
    {
        var silo = await StartAsync(dataEnds);
        var (grains, forgetter) = (silo.Client, silo.Get<IGrainForgetter>());
        string[] keys = ["a ü%", "a ü%/b", "a ü%b"];
        var (people, shelves) = (Array.ConvertAll(keys, key => grains.GetGrain<IPersonGrain>(key)),
            Array.ConvertAll(keys, key => grains.GetGrain<INotebookGrain>(key)));
        await Task.WhenAll(people.Select((one, i) => one.StoreAsync(i == 0 ? Secret : "public")));
        await Task.WhenAll(people.Select((one, i) => one.PayAsync(i == 0 ? Secret : "public")));
        await Task.WhenAll(shelves.Select((one, i) => one.AddAsync(i == 0 ? Secret : "public")));
        await Eventually.HoldsAsync(async () => await people[0].IsTrimmedAsync() == dataEnds);
        var (before, id) = (await people[1].DescribeAsync(), people[0].GetGrainId());

        var preview = await forgetter.PreviewAsync(id);
        Assert.Equal(before, await people[0].DescribeAsync());
        Assert.Contains("cannot forget itself", await people[0].ForgetItselfAsync());
        var results = await Task.WhenAll(forgetter.ForgetAsync(id), forgetter.ForgetAsync(shelves[0].GetGrainId()));
        Assert.NotEmpty(await FileSearch.FindAsync(_scope.PathOf(), Secret));
        var remains = await forgetter.PurgeAsync();

        Assert.Equal(["events", "reminder pay", "state photo", "state wallet"], preview.Deleted.Order());
        Assert.Equal([.. preview.Deleted.Append("state last").Order()], results[0].Deleted.Order());
        Assert.Equal(["journal Default"], results[1].Deleted);
        Assert.Empty(results.SelectMany(static result => result.Remains).Concat(remains));
        Assert.Empty(await FileSearch.FindAsync(_scope.PathOf(), Secret));
        Assert.Equal(
            ["0 events, photo False, wallet 0, 0 reminders", before, before],
            await Task.WhenAll(people.Select(static one => one.DescribeAsync())));
        Assert.Equal([0, 1, 1], (await Task.WhenAll(shelves.Select(static one => one.CountAsync()))).ToList());
        Assert.DoesNotContain("events", (await forgetter.PreviewAsync(id)).Deleted);
        await people[0].StoreAsync("again");
        await people[0].PayAsync("again");
        Assert.Equal(before, await people[0].DescribeAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_command_shows_a_preview_never_guesses_a_grain_and_says_that_databases_are_not_purged()
    {
        var app = await shared.GetAsync();
        var (ledger, shelf) = (app.Client.GetGrain<ILedgerGrain>("ada"), app.Client.GetGrain<IShelfGrain>(16));
        await Task.WhenAll(ledger.BookAsync(Secret, 2_000_000), shelf.AddAsync());

        var preview = await app.RunAsync(0, "forget", "--grain", "LedgerGrain/ada");
        var applied = await app.RunAsync(9, "forget", "--grain", "LedgerGrain/ada", "--apply", "--purge");
        var again = JsonNode.Parse(await app.RunAsync(0, "forget", "--grain", "ledger/ada", "--json"))!;

        Assert.Matches($"delete\tledger/ada, state last\n  now: .*{Secret}", preview);
        Assert.Contains("With --grain ledger/ada --exact --apply, registers would be: 3 deleted, 1 replaced", preview);
        Assert.Matches(
            "mark\tledger/ada, events\n(.|\n)*REMAINS: Replica 0.* is a database(.|\n)*NOT COMPLETE", applied);
        Assert.DoesNotContain("now:", applied);
        Assert.Equal("none", (string?)Assert.Single(again["changes"]!.AsArray())!["action"]);
        Assert.Contains("can mean two grains", await app.RunAsync(1, "forget", "--grain", "shelf/10", "--apply"));
        Assert.Contains("a type, a slash and a key", await app.RunAsync(1, "forget", "--grain", "shelf"));
        await app.RunAsync(3, "forget", "--grain", "shelf/10", "--exact", "--service-id", "another");
        Assert.Contains("is empty", await app.RunAsync(1, "forget", "--grain", "shelf/10", "--service-id", ""));
        Assert.Equal(1, await shelf.CountAsync());
        await app.RunAsync(0, "forget", "--grain", "shelf/10", "--exact", "--apply");
        Assert.Equal(0, await shelf.CountAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task No_node_of_two_teams_has_a_deleted_value_after_a_hand_over_and_a_purge()
    {
        await using var nodes = new GrowingNodes(6);
        await nodes.CreateAsync(3);
        var registers = await nodes.ConnectAsync();
        var keys = Enumerable.Range(0, 40).Select(static i => new RegisterKey($"key/{i}")).ToList();
        await Task.WhenAll(keys.Select(key => registers.PutAsync(key, System.Text.Encoding.UTF8.GetBytes(Secret))));
        await nodes.StartAsync(6);
        await nodes.RunAsync("cluster grow --to 6");
        await Task.WhenAll(keys.Select(key => registers.DeleteAsync(key)));
        Assert.All(await SearchAsync(), Assert.NotEmpty);

        Assert.Contains("Every node has overwritten", await nodes.RunAsync("purge"));

        Assert.All(await SearchAsync(), Assert.Empty);

        Task<string[][]> SearchAsync() =>
            Task.WhenAll(Enumerable.Range(0, 6).Select(node => FileSearch.FindAsync(nodes.DataOf(node), Secret)));
    }

    public void Dispose() => _scope.Dispose();

    private Task<TestSilo> StartAsync(bool dataEnds) => _scope.StartSiloAsync(
        silo => silo
            .AddCasPaxosGrainStorage("archive", options =>
                (options.KeyPrefix, options.ExpireAfter) = ("archive", TimeSpan.FromDays(dataEnds ? 30 : 0)))
            .Configure<CasPaxosOptions>(options => options.Compress = false)
            .Configure<CasPaxosOptions>(options => options.Timeout = TimeSpan.FromSeconds(30)) // For a busy machine.
            .ConfigureServices(static services => services.ConfigureAll<CasPaxosGrainStorageOptions>(
                static options => options.Timeout = TimeSpan.FromSeconds(30)))
            .AddCasPaxosLogConsistencyProviderAsDefault(options => options.KeepEvents = dataEnds ? 10 : null)
            .AddCasPaxosJournalStorage().UseTransactions(),
        _scope.PathOf());
}

public interface IPersonGrain : IGrainWithStringKey
{
    Task StoreAsync(string text);

    [Transaction(TransactionOption.Create)]
    Task PayAsync(string text);

    [Transaction(TransactionOption.Create)]
    Task<string> DescribeAsync();

    Task<string> ForgetItselfAsync();

    Task<bool> IsTrimmedAsync();
}

public sealed class PersonGrain(
    [PersistentState("last")] IPersistentState<List<string>> last,
    [PersistentState("photo", "archive")] IPersistentState<List<string>> photo,
    [TransactionalState("wallet")] ITransactionalState<List<string>> wallet,
    IGrainForgetter forgetter)
    : JournaledGrain<List<string>, string>, IPersonGrain, IRemindable
{
    /// <summary>Enough events for a snapshot, and a state in parts.</summary>
    public async Task StoreAsync(string text)
    {
        RaiseEvents(Enumerable.Repeat(text, 300));
        photo.State = [.. Enumerable.Repeat(text, 150_000)];
        await Task.WhenAll(ConfirmEvents(), photo.WriteStateAsync());
        await this.RegisterOrUpdateReminder("pay", TimeSpan.FromDays(1), TimeSpan.FromDays(1));
    }

    public Task PayAsync(string text) => wallet.PerformUpdate(payments => payments.Add(text));

    public async Task<string> DescribeAsync() => $"{Version} events, photo {photo.RecordExists}, " +
        $"wallet {await wallet.PerformRead(payments => payments.Count)}, {(await this.GetReminders()).Count} reminders";

    public async Task<string> ForgetItselfAsync() =>
        (await Assert.ThrowsAsync<InvalidOperationException>(() => forgetter.ForgetAsync(this.GetGrainId()))).Message;

    public async Task<bool> IsTrimmedAsync() =>
        await Record.ExceptionAsync(() => RetrieveConfirmedEvents(0, 1)) is EventsTrimmedException;

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        last.State = [.. State.TakeLast(1)];
        return last.WriteStateAsync(cancellationToken);
    }

    protected override void TransitionState(List<string> state, string @event) => state.Add(@event);
}

public interface INotebookGrain : IGrainWithStringKey
{
    Task AddAsync(string text);

    Task<int> CountAsync();
}

public sealed class NotebookGrain([FromKeyedServices("pages")] IDurableList<string> pages)
    : DurableGrain, INotebookGrain
{
    public async Task AddAsync(string text)
    {
        pages.Add(text);
        await WriteStateAsync();
    }

    public Task<int> CountAsync() => Task.FromResult(pages.Count);
}

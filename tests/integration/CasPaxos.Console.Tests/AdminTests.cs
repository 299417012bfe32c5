using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Testing;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Testing;

#pragma warning disable ORLEANSEXP005

namespace CasPaxos.Console.Tests;

/// <summary>Uses only the public members of <see cref="CasPaxosAdmin"/>.</summary>
public sealed class AdminTests : IAsyncLifetime
{
    private readonly TestScope _scope = new();
    private TestSilo _silo = null!;

    private CasPaxosAdmin Admin => _silo.Get<CasPaxosAdmin>();

    private IGrainFactory Grains => _silo.Client;

    [Fact]
    public async Task Previews_and_refusals_change_nothing()
    {
        var ada = Tag("ada");
        await ada.SetAsync("right");
        var backup = await BackUpAsync();
        await ada.SetAsync("later");

        var undo = await Admin.UndoAsync(backup, new() { Grain = ada.GetGrainId(), DryRun = true });
        var import = await Admin.ImportAsync(backup, new() { Prefix = "grains/" });
        var expiry = await Admin.PreviewExpiryAsync(new()
        {
            Storage = "Default",
            GrainType = "TagGrain",
            StateName = "state",
            ExpireAfter = TimeSpan.FromDays(1),
        });

        Assert.EndsWith("/tag/ada/state", Assert.Single(undo.Restored));
        Assert.Equal((1, 0), (import.Failed, import.Overwritten));
        Assert.Equal(1, Assert.Single(expiry["Default"]).DueLater);
        Assert.Equal(["state state"], (await Admin.PreviewForgetAsync(ada.GetGrainId())).Deleted);
        await FailsAsync(AdminFailure.Refused, "from this cluster", Admin.RestoreAsync(backup));
        await FailsAsync(AdminFailure.InvalidInput, "exactly one", Admin.UndoAsync(backup, new()));
        await FailsAsync(AdminFailure.NotFound, "are: tag", Admin.UndoAsync(backup, Undo(Tag("Ada"))));
        await FailsAsync(AdminFailure.Refused, "cannot be saved", Admin.UndoAsync(
            backup, new() { Key = undo.Restored[0], SaveTo = backup.Location }));
        Assert.Single((await Admin.UndoAsync(backup, new() { Key = undo.Restored[0], DryRun = true })).Restored);
        await Eventually.HoldsAsync(async () => (await Admin.GetExpiryAsync()).Count == 1);
        await FailsAsync(AdminFailure.NotFound, "such a storage", Admin.PauseExpiryAsync("archiv"));
        await Admin.PauseExpiryAsync("archive");
        Assert.Contains("resume", (await Admin.GetExpiryAsync())[0].PausedBecause);
        await Admin.ResumeExpiryAsync();
        Assert.DoesNotContain("resume", (await Admin.GetExpiryAsync())[0].PausedBecause ?? "");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(1100)] // All its registers have hashes in their keys.
    [Trait("Category", "Slow")]
    public async Task An_undo_is_taken_back_from_the_file_that_it_has_saved(int keyLength)
    {
        var ledger = Grains.GetGrain<ILedgerGrain>(new string('k', keyLength));
        await Task.WhenAll(ledger.BookAsync("right", 2_000_000), Tag("ada").SetAsync("kept"));
        var (before, backup) = (await ledger.DescribeAsync(), await BackUpAsync());
        await Task.WhenAll(ledger.BookAsync("later", 1_500_000), ledger.NoteAsync());
        var later = await ledger.DescribeAsync();

        var undone = await Admin.UndoAsync(backup, Undo(ledger));
        Assert.Equal(before, await ledger.DescribeAsync());
        Assert.Empty(await Admin.PurgeAsync()); // The parts of the large state are now only in the file.
        await FailsAsync(AdminFailure.Refused, "has only what", Admin.UndoAsync(undone.Saved!, Undo(Tag("ada"))));
        await FailsAsync(AdminFailure.Refused, "Use undo", Admin.RestoreAsync(undone.Saved!));
        var redone = await Admin.UndoAsync(undone.Saved!, Undo(ledger));

        Assert.Equal(later, await ledger.DescribeAsync());
        Assert.Empty(undone.Problems.Concat(redone.Problems));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Undo_and_forget_find_every_register_that_any_provider_has_written_for_a_grain()
    {
        var (person, notebook) = (Grains.GetGrain<IPersonGrain>("ada"), Grains.GetGrain<INotebookGrain>("ada"));
        var empty = await BackUpAsync();
        await Task.WhenAll(person.StoreAsync("text"), person.PayAsync("text"), notebook.AddAsync("text"));
        var written = await _silo.Get<IRegisterClient>().ListAllAsync(new ListQuery(""))
            .Select(static one => one.Key.Text).Where(static key => key.Contains("person") || key.Contains("notebook"))
            .Where(static key => !key.StartsWith("directory/", StringComparison.Ordinal)).ToListAsync();
        GrainId[] ids = [person.GetGrainId(), notebook.GetGrainId()];

        var undos = await Task.WhenAll(ids.Select(id => Admin.UndoAsync(empty, new() { Grain = id, DryRun = true })));
        var forgets = await Task.WhenAll(ids.Select(id => Admin.PreviewForgetAsync(id)));

        Assert.Equal(5, written.Count);
        Assert.Equal(written.Order(), undos.SelectMany(static one => one.Deleted).Order());
        Assert.Equal(written.Count, forgets.Sum(static one => one.Deleted.Count));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_program_restores_another_cluster_and_only_then_may_undo_there_from_the_same_backup()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await Tag("ada").SetAsync("right");
        var backup = await BackUpAsync();
        var key = (await _silo.Get<IRegisterClient>().ListAsync(new ListQuery("grains/")))
            .Registers.Single().Key.Text;
        await using var postgres = await PostgresTestCluster.ShareAsync();
        await using var cluster = await PostgresCluster.OpenAsync(postgres.ConnectionStrings);
        var direct = new CasPaxosAdmin(cluster, key.Split('/')[1], new() { Timeout = TimeSpan.FromMinutes(1) });

        await FailsAsync(AdminFailure.Refused, "--other-cluster", direct.UndoAsync(backup, new() { Key = key }));
        var restored = await direct.RestoreAsync(backup);

        Assert.Equal((1, 0), (restored.Created, restored.Failed));
        Assert.Null((await direct.UndoAsync(backup, new() { Key = key })).Saved);
        Assert.Single((await direct.PreviewForgetAsync(Tag("ada").GetGrainId())).Deleted);
    }

    public async ValueTask InitializeAsync() => _silo = await _scope.StartSiloAsync(static silo => silo
        .AddCasPaxosGrainStorage(
            "archive", options => (options.KeyPrefix, options.ExpireAfter) = ("archive", TimeSpan.FromDays(30)))
        .AddCasPaxosLogConsistencyProviderAsDefault().AddCasPaxosJournalStorage().UseTransactions());

    public ValueTask DisposeAsync() => _scope.DisposeAsync();

    private static async Task FailsAsync(AdminFailure expected, string text, Task work)
    {
        var failure = await Assert.ThrowsAsync<AdminException>(() => work);
        Assert.True(failure.Failure == expected && failure.Message.Contains(text), failure.Message);
    }

    private ITaggedGrain Tag(string key) => Grains.GetGrain<ITaggedGrain>(GrainId.Create("tag", key));

    private UndoRequest Undo(IGrain grain) => new() { Grain = grain.GetGrainId(), SaveTo = _scope.PathOf() };

    private async Task<BackupSource> BackUpAsync() => new((await Admin.BackupAsync(_scope.PathOf("backup.gz"))).Path);
}

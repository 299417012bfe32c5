using System.Security.Cryptography;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Rehearsing;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Orleans.Transactions;

namespace CasPaxos.Console.Tests;

/// <summary>Undo, import, forget, views and versions, on grains in the middle of Orleans' real transactions.</summary>
public sealed class TransactionalStateTests(PurseSilo silo) : IClassFixture<PurseSilo>
{
    [Fact]
    public Task An_undo_keeps_a_transfer_that_was_acknowledged_before_its_backup() =>
        UndoAndTakeBackAsync(silo.NewPurse(typeof(JsonPurseGrain)), silo.NewPurse(typeof(JsonPurseGrain)), note: "");

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(typeof(JsonPurseGrain), typeof(JsonPurseGrain), 5000, 0)] // Compressed.
    [InlineData(typeof(JsonPurseGrain), typeof(JsonPurseGrain), 2_500_000, 0)] // In parts.
    [InlineData(typeof(BinaryPurseGrain), typeof(BinaryPurseGrain), 2_500_000, 1100)] // With hashed keys too.
    [InlineData(typeof(JsonPurseGrain), typeof(BinaryPurseGrain), 0, 0)] // In two storages.
    [InlineData(typeof(SystemPurseGrain), typeof(SystemPurseGrain), 0, 0)]
    [InlineData(typeof(OwnPurseGrain), typeof(OwnPurseGrain), 5000, 0)]
    [InlineData(typeof(OwnPurseGrain), typeof(OwnPurseGrain), 2_500_000, 0)] // It goes to the silo in pieces.
    public Task It_does_so_in_each_format(Type coordinator, Type participant, int noteLength, int keyLength) =>
        UndoAndTakeBackAsync(
            silo.NewPurse(coordinator, keyLength),
            silo.NewPurse(participant, keyLength),
            RandomNumberGenerator.GetHexString(noteLength));

    [Fact]
    [Trait("Category", "Slow")]
    public async Task It_does_so_from_a_continuous_backup()
    {
        using var folder = new TemporaryFolder("caspaxos-place-");
        await using var own = new PurseSilo { Place = folder.PathOf("place") };
        await own.InitializeAsync();
        var (a, b) = (own.NewPurse(typeof(JsonPurseGrain)), own.NewPurse(typeof(JsonPurseGrain)));
        DateTimeOffset at;
        using (own.Hold("Confirm", b))
        {
            await own.TransferAsync(9, [a, b]);
            await AwaitMomentAfterAsync(DateTimeOffset.UtcNow);
            await AwaitMomentAfterAsync(at = DateTimeOffset.UtcNow);
        }

        await own.TransferAsync(10, [b]);
        await own.UndoAsync(new(own.Place) { At = at }, b);

        Assert.Equal([9], await b.ReadAsync());

        Task AwaitMomentAfterAsync(DateTimeOffset time) => Eventually.HoldsAsync(() => Task.FromResult(
            Directory.Exists(own.Place) && Directory.EnumerateFiles(own.Place, "*.gz", SearchOption.AllDirectories).Any(
                path => string.CompareOrdinal(Path.GetFileName(path)[11..], $"{time:yyyyMMdd'T'HHmmss.fff}~") > 0)));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_transfer_that_was_undecided_in_the_backup_is_undone()
    {
        var (a, b) = (silo.NewPurse(typeof(JsonPurseGrain)), silo.NewPurse(typeof(JsonPurseGrain)));
        await silo.TransferAsync(8, [b]);
        using var vote = silo.Hold("Prepared", a);
        using var confirm = silo.Hold("Confirm", b);
        var transfer = silo.TransferAsync(9, [a, b]);
        await vote.ReachedAsync();
        var backup = await silo.BackUpAsync();
        vote.Dispose();
        await transfer;

        var undone = await silo.UndoAsync(backup, b);
        confirm.Dispose();

        Assert.Equal([8], await b.ReadAsync());
        await silo.UndoAsync(undone.Saved!, b); // It was saved before its confirmation.
        Assert.Equal([8, 9], await b.ReadAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_coordinator_goes_back_only_together_with_the_grains_that_still_need_its_decision()
    {
        var (a, b) = (silo.NewPurse(typeof(OwnPurseGrain)), silo.NewPurse(typeof(OwnPurseGrain)));
        var backup = await BackUpUnconfirmedAsync(a, b, note: "");
        using var confirm = silo.Hold("Confirm", b);
        await silo.TransferAsync(11, [a, b]);

        await RefusesAsync("has not confirmed", silo.UndoAsync(backup, a));
        await RefusesAsync("has not confirmed", ImportAsync(backup, a));
        var undone = await silo.UndoTypeAsync(backup, a);
        confirm.Dispose();

        Assert.Equal([[9], [9]], await Task.WhenAll(a.ReadAsync(), b.ReadAsync()));
        await silo.UndoTypeAsync(undone.Saved!, a);
        Assert.Equal([[9, 11], [9, 10, 11]], await Task.WhenAll(a.ReadAsync(), b.ReadAsync()));
    }

    [Fact]
    public async Task An_import_keeps_such_a_transfer_too_and_can_be_repeated()
    {
        var (a, b) = (silo.NewPurse(typeof(JsonPurseGrain)), silo.NewPurse(typeof(JsonPurseGrain)));
        var backup = await BackUpUnconfirmedAsync(a, b, note: "");

        var (first, second) = (await ImportAsync(backup, b), await ImportAsync(backup, b));

        Assert.Equal((1, 1), (first.Overwritten, second.Unchanged));
        Assert.Equal([9], (await ListAsync(b)).State.Numbers);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_backup_that_lacks_the_coordinator_is_refused_unless_the_loss_is_accepted()
    {
        var (a, b) = (silo.NewPurse(typeof(MemoryPurseGrain)), silo.NewPurse(typeof(JsonPurseGrain)));
        var backup = await BackUpUnconfirmedAsync(a, b, note: "");

        await RefusesAsync($"coordinator, '{a.GetGrainId()}/purse',", silo.UndoAsync(backup, b));
        await RefusesAsync("--accept-loss", ImportAsync(backup, b));

        Assert.Equal([9, 10], await b.ReadAsync());
        var creating = new ImportRequest { Prefix = $"grains/default/{b.GetGrainId()}/" };
        Assert.Equal(1, (await silo.Admin.ImportAsync(backup, creating)).Failed);
        await silo.Services.GetRequiredService<IRegisterClient>()
            .ExecuteAsync(new($"{creating.Prefix}purse"), new Changes.Change.Delete(Expected: null));
        await RefusesAsync("--accept-loss", silo.Admin.ImportAsync(backup, creating));
        Assert.Contains("middle of a transaction", Assert.Single((await ImportAsync(backup, b, true)).Problems));
    }

    [Fact]
    public async Task A_grain_with_a_serializer_of_its_own_is_not_forgotten_while_others_need_its_decision()
    {
        var (a, b) = (silo.NewPurse(typeof(OwnPurseGrain)), silo.NewPurse(typeof(OwnPurseGrain)));
        using (silo.Hold("Confirm", b))
        {
            await silo.TransferAsync(9, [a, b]);

            var preview = await silo.Admin.PreviewForgetAsync(a.GetGrainId());

            Assert.Contains("have not confirmed", Assert.Single(preview.Remains));
        }

        Assert.Equal([9], await b.ReadAsync());
        await Eventually.HoldsAsync(async () => (await silo.Admin.PreviewForgetAsync(a.GetGrainId())).Remains is []);
        Assert.Equal(["state purse"], (await silo.Admin.ForgetAsync(a.GetGrainId())).Deleted);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_import_that_accepts_a_loss_replaces_a_decision_that_is_still_needed()
    {
        var (a, b) = (silo.NewPurse(typeof(JsonPurseGrain)), silo.NewPurse(typeof(MemoryPurseGrain)));
        await silo.TransferAsync(8, [a]);
        var backup = await silo.BackUpAsync();
        using var confirm = silo.Hold("Confirm", b);
        await silo.TransferAsync(9, [a, b]);

        await RefusesAsync("--accept-loss", ImportAsync(backup, a));
        var result = await ImportAsync(backup, a, acceptLoss: true);

        Assert.Contains("has not confirmed", Assert.Single(result.Problems));
        Assert.Equal([8], (await ListAsync(a)).State.Numbers);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_state_that_no_running_silo_can_read_is_undone_only_with_an_accepted_loss()
    {
        // A later build has stored it, and has been rolled back.
        var purse = silo.NewPurse(typeof(OwnPurseGrain));
        var registers = silo.Services.GetRequiredService<IRegisterClient>();
        var key = new RegisterKey($"grains/default/{purse.GetGrainId()}/purse");
        await registers.PutAsync(key, RecordOf(1));
        var backup = await silo.BackUpAsync();
        await registers.PutAsync(key, RecordOf(2));

        await RefusesAsync("are not checked", ImportAsync(backup, purse));
        await RefusesAsync("are not checked", silo.UndoAsync(backup, purse));
        var undone = await silo.UndoAsync(backup, purse, acceptLoss: true);
        var restored = Assert.IsType<Outcome.Applied>(await registers.GetAsync(key));
        var forgotten = await silo.Admin.ForgetAsync(purse.GetGrainId());

        Assert.Equal(RecordOf(1), restored.Current.Payload.ToArray());
        Assert.Equal(["state purse"], forgotten.Deleted);
        Assert.Empty(undone.Problems.Concat(forgotten.Remains));
        Assert.Contains("are not checked", Assert.Single(undone.Warnings));
        Assert.Equal(undone.Warnings, forgotten.Warnings);

        static byte[] RecordOf(byte value) => [3, 16, 9, 0, 0, 0, value]; // A state of version 9.
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_passing_failure_of_the_serializer_stops_a_command_before_it_deletes()
    {
        var purse = silo.NewPurse(typeof(OwnPurseGrain));
        await silo.TransferAsync(8, [purse]);

        silo.LacksKeys = true;
        var failure = await Record.ExceptionAsync(() => silo.Admin.ForgetAsync(purse.GetGrainId()));
        silo.LacksKeys = false;

        Assert.Contains("that the serializer works", Assert.IsType<AdminException>(failure).Message);
        Assert.Equal([8], (await ListAsync(purse, "own")).State.Numbers);
    }

    [Fact]
    public async Task A_view_has_the_committed_values_and_a_view_of_the_record_works_too()
    {
        IPurseGrain[] purses =
            [.. new[] { typeof(JsonPurseGrain), typeof(JsonPurseGrain), typeof(BinaryPurseGrain) }
                .Select(grain => silo.NewPurse(grain))];
        using (silo.Hold("Confirm", purses[1]))
        {
            await silo.TransferAsync(9, purses);
            await purses[2].ReadAsync();

            await Eventually.HoldsAsync(async () => await ReadRowsAsync(purses) is ["9", null, "record of 9"]);
        }

        await Eventually.HoldsAsync(async () => await ReadRowsAsync(purses) is ["9", "9", "record of 9"]);
    }

    [Theory]
    [InlineData(typeof(JsonPurseGrain), "Default")]
    [InlineData(typeof(BinaryPurseGrain), "binary")]
    public async Task A_state_of_an_older_version_is_rehearsed_listed_and_upgraded(Type grain, string storage)
    {
        var purse = silo.NewPurse(grain);
        var old = new TransactionalStateRecord<OldPurse> { CommittedState = { Number = 8 }, CommittedSequenceId = 1 };
        await silo.Services.GetRequiredKeyedService<IGrainStorage>(storage)
            .WriteStateAsync("purse", purse.GetGrainId(), new GrainState<TransactionalStateRecord<OldPurse>>(old));

        var report = await silo.Services.RehearseCasPaxosAsync(
            new RehearsalOptions { Backup = (await silo.BackUpAsync()).Location });
        var before = await ListAsync(purse, storage);
        await silo.TransferAsync(9, [silo.NewPurse(grain), purse]);
        await purse.ReadAsync(); // It waits for the confirmation.
        var after = await ListAsync(purse, storage);

        Assert.True(report.Passed, report.ToString());
        Assert.Equal((1, 2), (before.StoredVersion, after.StoredVersion));
        Assert.Equal([[8], [8, 9]], new[] { before.State.Numbers, after.State.Numbers });
    }

    private static async Task RefusesAsync(string reason, Task work) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<AdminException>(() => work)).Message);

    private async Task UndoAndTakeBackAsync(IPurseGrain a, IPurseGrain b, string note)
    {
        var backup = await BackUpUnconfirmedAsync(a, b, note);

        var undone = await silo.UndoAsync(backup, b);

        Assert.Empty(undone.Problems);
        Assert.Equal([[9], [9]], await Task.WhenAll(a.ReadAsync(), b.ReadAsync()));
        await silo.UndoAsync(undone.Saved!, b);
        Assert.Equal([9, 10], await b.ReadAsync());
    }

    /// <summary>The backup has transfer 9 as a prepare record of the second purse, which books 10 afterwards.</summary>
    private async Task<BackupSource> BackUpUnconfirmedAsync(IPurseGrain a, IPurseGrain b, string note)
    {
        BackupSource backup;
        using (silo.Hold("Confirm", b))
        {
            await silo.TransferAsync(9, [a, b], note);
            backup = await silo.BackUpAsync();
        }

        await silo.TransferAsync(10, [b]);
        await Eventually.HoldsAsync(async () => (await silo.Admin.PreviewForgetAsync(a.GetGrainId())).Remains is []);
        return backup;
    }

    private Task<RestoreResult> ImportAsync(BackupSource backup, IPurseGrain purse, bool acceptLoss = false) =>
        silo.Admin.ImportAsync(
            backup,
            new() { Prefix = $"grains/default/{purse.GetGrainId()}/", Overwrite = true, AcceptLoss = acceptLoss });

    private async Task<ListedGrainState<Purse>> ListAsync(IPurseGrain purse, string storage = "Default") =>
        await silo.Services.GetRequiredService<IGrainStateLister>()
            .ListAsync<Purse>(new GrainStateQuery(purse.GetGrainId().Type, "purse") { StorageName = storage })
            .SingleAsync(one => one.GrainId == purse.GetGrainId());

    private async Task<string?[]> ReadRowsAsync(IPurseGrain[] purses)
    {
        var view = silo.Services.GetRequiredService<IGrainView<PurseDb>>();
        await view.CatchUpAsync();
        await using var db = await view.OpenAsync();
        var rows = await db.Purses.ToDictionaryAsync(static row => row.Id, static row => row.Numbers);
        return Array.ConvertAll(purses, purse => rows.GetValueOrDefault(purse.GetPrimaryKeyString()));
    }
}

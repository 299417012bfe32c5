using CasPaxos.Orleans;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Console.Tests;

/// <summary>The data of a forgotten grain in backups and in the files of undos.</summary>
public sealed class CopiesTests : IDisposable
{
    private const string Secret = "Lovelace Street 12";

    private readonly TestScope _scope = new();

    [Fact]
    public async Task Forgetting_names_all_copies_and_an_undo_warns_and_encrypts_its_file()
    {
        var (place, keys) = (_scope.PathOf("place"), _scope.PathOf("keys"));
        await File.WriteAllTextAsync(keys, $"{Guid.NewGuid():n}{Guid.NewGuid():n}");
        var silo = await _scope.StartSiloAsync(silo => silo
            .Configure<CasPaxosOptions>(options =>
            {
                (options.ContinuousBackup, options.ContinuousBackupKeyFile) = (place, keys);
                options.ContinuousBackupInterval = TimeSpan.FromSeconds(1);
                options.Timeout = TimeSpan.FromSeconds(30); // For a busy machine.
                options.BackupDirectory = Directory.CreateDirectory(_scope.PathOf("scheduled")).FullName;
            }));
        var admin = silo.Get<CasPaxosAdmin>();
        var ada = silo.Client.GetGrain<ILazyGrain>("ada");
        var (id, other) = (ada.GetGrainId(), GrainId.Create("lazy", "bob"));
        await ada.SetAsync("first", writes: true);
        var backup = await BackUpAsync();
        await ada.SetAsync(Secret, writes: true);

        var undone = await admin.UndoAsync(backup, new() { Grain = id, SaveTo = _scope.PathOf() });
        var forgotten = await admin.ForgetAsync(id);

        var saved = undone.Saved!;
        Assert.Empty(undone.Warnings);
        Assert.StartsWith("CPcrypt", await File.ReadAllTextAsync(saved.Location), StringComparison.Ordinal);
        Assert.All(
            ["The continuous backup holds", "The scheduled backups", saved.Location, "Views, projections and mirrors"],
            text => Assert.Contains(text, string.Concat(forgotten.Copies), StringComparison.Ordinal));
        Assert.DoesNotContain(saved.Location, string.Concat((await admin.PreviewForgetAsync(other)).Copies));
        var ofType = await admin.UndoAsync(backup, new() { GrainType = id.Type, DryRun = true });
        var ofFile = await admin.UndoAsync(saved, new() { Grain = id, SaveTo = _scope.PathOf() });
        Assert.Contains("was erased since", Assert.Single(ofType.Problems));
        Assert.Contains("lazy/ada was forgotten", Assert.Single(ofFile.Warnings));
        Assert.Equal(Secret, await ada.GetAsync());

        var later = await BackUpAsync();
        await ada.SetAsync("again", writes: true);
        var afterwards = await admin.UndoAsync(later, new() { Grain = id, DryRun = true });
        Assert.Equal((1, 0), (afterwards.Restored.Count, afterwards.Warnings.Count));

        // Returns a moment of the backup at which the grain was as it is now.
        async Task<BackupSource> BackUpAsync()
        {
            var preview = await Eventually.ReachedAsync(
                () => PreviewAsync(admin, new(place) { At = DateTimeOffset.UtcNow, KeyFile = keys }, id),
                one => one is { Restored: [], Deleted: [] });
            return new(place) { At = preview!.Moment, KeyFile = keys };
        }
    }

    public void Dispose() => _scope.Dispose();

    /// <summary>Waits a while for the backup to pass the time. Null if it has not, or has begun later.</summary>
    private static async Task<UndoResult?> PreviewAsync(CasPaxosAdmin admin, BackupSource backup, GrainId grain)
    {
        UndoResult? preview = null;
        var began = DateTimeOffset.UtcNow;
        await Eventually.HoldsAsync(async () =>
        {
            var failure = await Record.ExceptionAsync(
                async () => preview = await admin.UndoAsync(backup, new() { Grain = grain, DryRun = true }));
            return failure is null || DateTimeOffset.UtcNow - began > TimeSpan.FromSeconds(3);
        });
        return preview;
    }
}

using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>Which files may have the data of a grain that was erased.</summary>
public sealed class ErasedGrainsTests
{
    private const string Key = "grains/shop/customer/ada/state";

    private static readonly DateTimeOffset Erasure = DateTimeOffset.UnixEpoch.AddDays(1);

    private readonly RegisterClient _registers = KeyKindTests.NewCluster();
    private ExportKind _kind = ExportKind.Backup;

    [Theory]
    [InlineData(true, -1, true)]
    [InlineData(true, 1, false)]
    [InlineData(false, 1, true)]
    [InlineData(true, 1, true, true)]
    public async Task Only_a_later_backup_of_this_cluster_has_new_data(
        bool isOwn, int hoursLater, bool isWithheld, bool isSalvage = false)
    {
        _kind = isSalvage ? ExportKind.Salvage : ExportKind.Backup;
        var name = ForgottenName.Of(new("shop", GrainType.Create("customer"), IdSpan.Create("ada")));
        await RememberAsync(new ForgottenNames([]).With(name, Erasure, Erasure));

        var options = await PrepareAsync(isOwn, hoursLater);

        Assert.Equal(isWithheld, options.Withheld.Contains(Key));
    }

    [Fact]
    public async Task A_file_from_before_erasures_that_the_cluster_no_longer_knows_needs_an_accepted_loss()
    {
        await RememberAsync(new([]) { DroppedBefore = Erasure });

        var refusal = await Assert.ThrowsAsync<AdminException>(() => PrepareAsync(isOwn: true, hoursLater: -1));

        Assert.Contains("--accept-loss", refusal.Message);
        Assert.Empty((await PrepareAsync(isOwn: true, hoursLater: -1, acceptLoss: true)).Withheld);
        Assert.Empty((await PrepareAsync(isOwn: true, hoursLater: 1)).Withheld);
    }

    [Fact]
    public async Task The_undo_of_a_type_is_refused_after_erasures_that_the_cluster_no_longer_knows()
    {
        await RememberAsync(new([]) { DroppedBefore = Erasure });
        using var folder = new TemporaryFolder("caspaxos-erased-");
        await using (var file = File.Create(folder.PathOf("backup")))
        {
            await WriteAsync(file, _registers.Configuration.ClusterId, hoursLater: -1);
        }

        var target = new UndoTarget(GrainSelector.Of(GrainType.Create("customer")), "shop");
        using var undo = new UndoSession(_registers, target, new(_registers), new Pace(TimeProvider.System));
        var backup = new BackupInput(new BackupSource(folder.PathOf("backup")), static _ => { });

        var refusal = await Assert.ThrowsAsync<AdminException>(() => undo.PlanAsync(backup, applies: true, default));

        Assert.Contains("grains were erased since this backup", refusal.Message);
    }

    private async Task WriteAsync(Stream file, Guid cluster, int hoursLater)
    {
        var header = new ExportHeader(1, _kind, cluster, Erasure.AddHours(hoursLater), "", 0);
        await new ExportContent(header, [ExportLine.Of(new(Key), new(Guid.NewGuid(), 1), new byte[] { 1, 0, 7 })])
            .WriteAsync(file, new Pace(TimeProvider.System), default);
    }

    private async Task RememberAsync(ForgottenNames names) =>
        await ForgottenNames.In(_registers).UpdateAsync(_ => names, default);

    private async Task<ImportOptions> PrepareAsync(bool isOwn, int hoursLater, bool acceptLoss = false)
    {
        var cluster = isOwn ? _registers.Configuration.ClusterId : Guid.NewGuid();
        using var file = new MemoryStream();
        await WriteAsync(file, cluster, hoursLater);
        var options = FileImport.NewOptions() with { AcceptLoss = acceptLoss };
        return (await ErasedGrains.PrepareAsync(_registers, file, options, default)).Options;
    }
}

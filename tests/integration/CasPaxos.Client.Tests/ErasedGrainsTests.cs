using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client.Tests;

/// <summary>Which files may have the data of a grain that was erased.</summary>
public sealed class ErasedGrainsTests
{
    private const string Key = "grains/shop/customer/ada/state";

    private static readonly DateTimeOffset Erasure = DateTimeOffset.UnixEpoch.AddDays(1);

    private readonly RegisterClient _registers = KeyKindTests.NewCluster();

    [Theory]
    [InlineData(true, -1, true)]
    [InlineData(true, 1, false)]
    [InlineData(false, 1, true)]
    public async Task Only_a_later_file_of_this_cluster_has_new_data(bool isOwn, int hoursLater, bool isWithheld)
    {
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

    private async Task RememberAsync(ForgottenNames names) =>
        await ForgottenNames.In(_registers).UpdateAsync(_ => names, default);

    private async Task<ImportOptions> PrepareAsync(bool isOwn, int hoursLater, bool acceptLoss = false)
    {
        var cluster = isOwn ? _registers.Configuration.ClusterId : Guid.NewGuid();
        var header = new ExportHeader(1, ExportKind.Backup, cluster, Erasure.AddHours(hoursLater), "", 0);
        using var file = new MemoryStream();
        await new ExportContent(header, [ExportLine.Of(new(Key), new(Guid.NewGuid(), 1), new byte[] { 1, 0, 7 })])
            .WriteAsync(file, new Pace(TimeProvider.System), default);
        var options = FileImport.NewOptions() with { AcceptLoss = acceptLoss };
        return (await ErasedGrains.PrepareAsync(_registers, file, options, default)).Options;
    }
}

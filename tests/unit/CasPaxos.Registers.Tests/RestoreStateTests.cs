using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;
using static CasPaxos.Registers.Tests.Imports;

namespace CasPaxos.Registers.Tests;

/// <summary>When silos must wait for a restore.</summary>
public sealed class RestoreStateTests
{
    private static readonly ImportOptions Import = new("a test", LeftOut: []);
    private static readonly ImportOptions Restore = Import with { IsRestore = true };

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Silos_wait_from_the_init_or_the_first_write_until_a_restore_is_complete(bool isMadeForIt)
    {
        var (source, target) = (NewCluster(), NewCluster(id: isMadeForIt ? RestoreState.NewClusterId() : null));
        await PutAsync(source, "a=1", "b=1");
        var file = await ExportAsync(source);
        Assert.Equal(isMadeForIt, await WaitAsync(target));

        var first = await CheckAsync(target, file, Restore);
        await first.RunAsync(new Pace(TimeProvider.System, rate: 1), default).FirstAsync();
        Assert.True(await WaitAsync(target));
        await ImportAsync(target, file, Import with { Prefix = "a" });
        Assert.True(await WaitAsync(target));

        await ImportAsync(target, file, Restore);
        Assert.False(await WaitAsync(target));
    }

    [Fact]
    public async Task A_restore_that_an_earlier_release_left_unfinished_stops_no_silo_and_can_be_continued()
    {
        var (source, target) = (NewCluster(), NewCluster());
        await PutAsync(source, "a=1", "b=1");
        var file = await ExportAsync(source);
        var survey = new ExportSurvey(new MemoryStream(file), wants: null, logs: null, default);
        await new MembershipChanges(target, new()).Commands.RecordAsync(
            static record => new(record.Configuration.RaiseVersionFloor(100)),
            "5e1264c",
            $"begun: restore of file {survey.Trailer.Sha256[..16]} from cluster {survey.Header.ClusterId}",
            default);
        await PutAsync(target, "a=1");

        Assert.False(await WaitAsync(target));
        Assert.Equal("1 Created, 1 Unchanged", await ImportAsync(target, file, Restore));
    }

    private static async Task<bool> WaitAsync(RegisterClient cluster) =>
        RestoreState.MayBePending(cluster.Configuration)
        && RestoreState.FindPending(await new MembershipChanges(cluster, new()).ReadAsync(default)) is not null;
}

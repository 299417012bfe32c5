using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;
using static CasPaxos.Registers.Tests.Imports;

namespace CasPaxos.Registers.Tests;

/// <summary>When silos must wait for a restore.</summary>
public sealed class RestoreStateTests
{
    private static readonly ImportOptions Import = new("a test", LeftOut: []);
    private static readonly ImportOptions Restore = Import with { IsRestore = true, AcceptLoss = true };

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

    [Fact]
    public void The_stored_sentences_stay_as_the_releases_have_written_them()
    {
        var cluster = Guid.Parse("a423b273-0000-4000-8000-00000000000f");
        var file = new ExportTrailer(0, 0, new string('c', 64));
        const string Of = "of file cccccccccccccccc from cluster a423b273-0000-4000-8000-00000000000f";

        Assert.Equal(
            $"begun: restore {Of}; silos wait", RestoreState.Begun(RestoreState.NameOf(true, file, cluster), true));
        Assert.Equal(
            $"finished: import {Of}, to undo k",
            RestoreState.Finished(RestoreState.NameOf(false, file, cluster, "to undo k")));
        Assert.True(RestoreState.Names(EventOf("begun: slot 12 (http://a) leaves"), slot: 12));
        Assert.False(RestoreState.Names(EventOf($"begun: {RestoreState.NameSlot(12, "http://a")} leaves"), slot: 1));
    }

    [Fact]
    public void A_sentence_is_read_as_it_was_written_whatever_key_it_names_and_a_damaged_one_never_crashes()
    {
        var (random, members) = (new Random(1), NewCluster().Configuration);
        string[] pieces = ["\n", ", ", "; silos wait", " from cluster ", "finished: restore ", "é", $"{Guid.Empty}"];
        for (var i = 0; i < 2000; i++)
        {
            var (isRestore, isFinished, cluster) = (random.Next(2) == 0, random.Next(2) == 0, members.ClusterId);
            var purpose = isRestore ? null : $"to undo {string.Concat(random.GetItems(pieces, 3))} to 14:05";
            var name = RestoreState.NameOf(isRestore, new(0, 0, random.GetHexString(64, true)), cluster, purpose);
            var text = isFinished ? RestoreState.Finished(name) : RestoreState.Begun(name, isRestore);

            var read = Assert.Single(Read(text));

            Assert.Equal(
                (name, cluster, purpose, isRestore, isFinished, isRestore && !isFinished),
                (read.Name, read.Cluster, read.Purpose, read.IsRestore, read.IsFinished, read.SilosWait));
            Assert.All(Read(text.Remove(random.Next(text.Length), 1)), one => Assert.Equal(cluster, one.Cluster));
        }

        IEnumerable<ImportEvent> Read(string text) =>
            RestoreState.ListImports(new(members) { History = [EventOf(text)] });
    }

    private static ConfigurationEvent EventOf(string text) => new(1, DateTimeOffset.UnixEpoch, "a test", text);

    private static async Task<bool> WaitAsync(RegisterClient cluster) =>
        RestoreState.MayBePending(cluster.Configuration)
        && RestoreState.FindPending(await new MembershipChanges(cluster, new()).ReadAsync(default)) is not null;
}

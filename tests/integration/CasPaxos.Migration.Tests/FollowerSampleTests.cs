using System.Collections.Concurrent;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;
using Microsoft.EntityFrameworkCore;

namespace CasPaxos.Migration.Tests;

/// <summary>Projections, mirrors and undo notices go on from where 0.5 and each later release have left them.</summary>
[Collection(SampleServer.Name)]
public sealed class FollowerSampleTests(SampleServer samples)
{
    public static TheoryData<string> Releases => [.. Sample.ReleasesWith("followers.sql.gz")];

    [Fact]
    public Task The_projection_of_the_last_release_goes_on() =>
        A_silo_confirms_the_undo_notices_and_its_projection_maps_only_what_has_changed(Sample.Last);

    [Fact]
    public Task The_mirror_of_the_last_release_goes_on() =>
        A_mirror_knows_its_rows_and_writes_only_what_has_changed(Sample.Last);

    /// <summary>The grain zoe was forgotten while no silo ran.</summary>
    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(Releases))]
    public async Task A_silo_confirms_the_undo_notices_and_its_projection_maps_only_what_has_changed(string release)
    {
        var sample = await samples.LoadAsync(release, "postgres");
        var database = samples.Server.ConnectionString(await samples.LoadFollowersAsync(sample));
        await using var reports = ReportDb.Open(database);
        await using var cluster = await PostgresCluster.OpenAsync(
            [.. Sample.Slots.Select(sample.ConnectionString)],
            PatientOptions.Acceptors with { AllowSharedServer = true });
        var notices = UndoNotices.In(new RegisterClient(
            cluster.Configuration, cluster.Acceptors, options: new() { Timeout = TimeSpan.FromSeconds(30) }));
        var mapped = new ConcurrentQueue<string>();
        Assert.Equal(["ada/1 ü: three apples", "zoe: plums"], await ListAsync());

        await using var silo = await SampleSilo.StartAsync(
            sample, builder => ReportDb.AddProjection(builder, database, mapped.Enqueue));
        await silo.WriteBasketAsync("kim", "figs");

        await Eventually.ReachedAsync(ListAsync, rows => rows is ["ada/1 ü: three apples", "kim: figs"]);
        Assert.Equal(["figs"], mapped.Distinct());
        var confirmed = await Eventually.ReachedAsync(
            async () => (await notices.ReadAsync(default)).Value!.Notices, all => all.All(one => one.Done.Count == 1));
        Assert.Equal(
            ["shop customer zoe"], confirmed.Select(one => $"{one.Service} {one.Type} {one.Key}").Distinct());

        Task<string[]> ListAsync() =>
            reports.Baskets.OrderBy(row => row.Id).Select(row => row.Id + ": " + row.Content).ToArrayAsync();
    }

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(Releases))]
    public async Task A_mirror_knows_its_rows_and_writes_only_what_has_changed(string release)
    {
        var sample = await samples.LoadAsync(release, "postgres");
        var database = await samples.LoadFollowersAsync(sample);
        await using (var silo = await SampleSilo.StartAsync(sample))
        {
            await silo.HasRegistersAsync(); // Writes the state again.
            await silo.HasRemindersAsync(); // Removes one of the three.
        }

        var closed = await sample.RunAsync(
            "mirror-adonet", "--to", samples.Server.ConnectionString(database), "--service-id", "shop", "--final");

        closed.Ends(9, "closed, with 3 states and reminders"); // The sample's own registers remain.
        Assert.Equal("2 1 1", await samples.Server.ExecuteAsync(
            "SELECT (SELECT version FROM orleansstorage) || ' ' || string_agg(version::text, ' ') " +
            "FROM orleansreminderstable",
            database));
    }
}

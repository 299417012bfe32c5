using CasPaxos.Orleans;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Orleans.TestingHost;

namespace CasPaxos.Client.Tests;

/// <summary>Real silos move in from Orleans' ADO.NET storage, and the command line follows them.</summary>
public sealed class MoveInTests(AdoNetSource source) : IClassFixture<AdoNetSource>
{
    private static readonly string[] Notes =
    [
        "--state", "note=integernote:integer", "--state", "note=integercompoundnote:integer+string",
        "--state", "note=guidnote:guid", "--state", "note=guidcompoundnote:guid+string", "--skip-unmapped",
    ];

    [Fact]
    public async Task A_silo_takes_a_state_over_and_the_status_shows_it()
    {
        Need();
        await using var own = await OwnRegistersAsync();
        await StartAndStopAsync(own, MovePhase.Prepare);
        await using var silo = await StartAsync(own, MovePhase.Move);
        var note = AdoNetSource.Notes(silo.Client).First();

        Assert.Equal((AdoNetSource.TextOf(note), true), await note.GetAsync());
        var status = await RunAsync(own, "move-in", "status", "--count");

        Assert.True(status.ExitCode == 0, status.ToString());
        Assert.Contains("grain storage 'Default': Moving since", status.Text);
        Assert.Contains("next: copy the states that no grain has used", status.Text);
        Assert.Matches(@"/textnote/ +text +1 +0", status.Text);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_import_copies_the_sleeping_states_and_a_restore_brings_no_cleared_state_back()
    {
        Need();
        await using var own = await OwnRegistersAsync();
        await StartAndStopAsync(own, MovePhase.Prepare);
        Assert.Contains("Roll out phase Move first", (await ImportAsync(own, Notes)).Errors);
        await using (var silo = await StartAsync(own, MovePhase.Move))
        {
            await GuidNotesOf(silo)[0].ClearAsync();
            await GuidNotesOf(silo)[1].SetAsync("newer");
        }

        using var folder = new TemporaryFolder("caspaxos-move-");
        await using var restored = await OwnRegistersAsync();
        Assert.Equal(0, (await RunAsync(own, "backup", folder.PathOf("backup"))).ExitCode);
        Assert.Equal(0, (await RunAsync(restored, "restore", folder.PathOf("backup"))).ExitCode);
        var refused = await Assert.ThrowsAnyAsync<Exception>(() => StartAndStopAsync(restored, MovePhase.Done));
        Assert.Contains("import-adonet", refused.ToString());
        Assert.Equal(2, (await ImportAsync(restored, [.. Notes, "--overwrite"])).ExitCode);
        Assert.Equal(0, (await ImportAsync(restored, Notes)).ExitCode);
        Assert.Contains("16 copied, 2 already here", (await RunAsync(restored, "move-in", "status")).Text);

        foreach (var phase in (MovePhase[])[MovePhase.Move, MovePhase.Done, MovePhase.None])
        {
            await using var silo = await StartAsync(restored, phase);
            var notes = GuidNotesOf(silo);
            Assert.Equal(
                [("fresh", false), ("newer", true), (AdoNetSource.TextOf(notes[2]), true)],
                await Task.WhenAll(notes.Select(note => note.GetAsync())));
        }

        Assert.Contains("has ended", (await ImportAsync(restored, Notes)).Errors);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_prepared_move_can_be_cancelled_and_a_failed_job_can_be_forgotten()
    {
        Need();
        await using var own = await OwnRegistersAsync();
        await StartAndStopAsync(own, MovePhase.Prepare);

        Assert.Equal(0, (await RunAsync(own, "move-in", "cancel")).ExitCode);
        Assert.Equal(3, (await RunAsync(own, "move-in", "status")).ExitCode);
        await StartAndStopAsync(own, MovePhase.Prepare);
        await StartAndStopAsync(own, MovePhase.Move);
        Assert.Equal(2, (await RunAsync(own, "move-in", "cancel")).ExitCode);
        Assert.Equal(2, (await ImportAsync(own, ["--state", "text=textnote:string", "--skip-unmapped"])).ExitCode);

        var failed = await RunAsync(own, "move-in", "status", "--json");
        Assert.Equal(9, failed.ExitCode);
        Assert.Equal("Moving", failed.Json.GetProperty("moves")[0].GetProperty("stage").GetString());
        Assert.Equal(3, (await RunAsync(own, "move-in", "forget", "another")).ExitCode);
        Assert.Equal(0, (await RunAsync(own, "move-in", "forget", "import-adonet:text")).ExitCode);
        Assert.Equal(0, (await RunAsync(own, "move-in", "status")).ExitCode);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_import_counts_only_for_the_named_storage_and_hides_no_failure_of_another_state()
    {
        Need();
        await using var own = await OwnRegistersAsync();
        await StartAndStopAsync(own, MovePhase.Prepare, second: "other");
        await StartAndStopAsync(own, MovePhase.Move, second: "other");

        Assert.Contains("Add --storage", (await ImportAsync(own, Notes)).Errors);
        Assert.Contains("No storage 'default'", (await ImportAsync(own, [.. Notes, "--storage", "default"])).Errors);
        Assert.Equal(2, (await ImportAsync(own, [.. Notes[..^1], "--storage", "Default"])).ExitCode);
        Assert.Equal(0, (await ImportAsync(own, [.. Notes, "--storage", "Default"])).ExitCode);

        var status = await RunAsync(own, "move-in", "status", "--json");
        Assert.Equal(
            ["Default import-adonet:note False", "Default import-adonet:text True"],
            from move in status.Json.GetProperty("moves").EnumerateArray()
            from job in move.GetProperty("copies").EnumerateObject()
            select $"{move.GetProperty("storage")} {job.Name} {job.Value.GetProperty("failed").GetInt64() > 0}");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_import_refuses_to_copy_payloads_for_another_serializer()
    {
        Need();
        await using var own = await OwnRegistersAsync();
        await StartAndStopAsync(own, MovePhase.Prepare);
        await using var silo = await StartAsync(own, MovePhase.Move, isBinary: true);
        await Eventually.HoldsAsync(async () => (await ImportAsync(own, [.. Notes, "--dry-run"])).Errors
            .Contains("IGrainStateMover", StringComparison.Ordinal));

        Assert.Equal(2, (await ImportAsync(own, Notes)).ExitCode);
        Assert.Equal(0, (await ImportAsync(own, [.. Notes, "--any-serializer"])).ExitCode);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_import_does_not_copy_a_grain_that_was_forgotten_during_the_move()
    {
        Need();
        await using var own = await OwnRegistersAsync();
        await StartAndStopAsync(own, MovePhase.Prepare);
        Assert.Equal(2, (await RunAsync(own, "forget", "--grain", "guidnote/x", "--apply")).ExitCode);
        await using var silo = await StartAsync(own, MovePhase.Move);
        var notes = GuidNotesOf(silo);

        var forgotten = await RunAsync(own, "forget", "--grain", $"{notes[0].GetGrainId()}", "--exact", "--apply");
        Assert.Equal(0, (await ImportAsync(own, Notes)).ExitCode);

        Assert.True(forgotten.ExitCode == 9, forgotten.ToString());
        Assert.Contains("REMAINS: The source of the move", forgotten.Text);
        Assert.Equal([("fresh", false), (AdoNetSource.TextOf(notes[1]), true)], await Task.WhenAll(
            notes[..2].Select(note => note.GetAsync())));
    }

    private static void Need() => Skip.For(PostgresBinaries.SkipReason);

    private static IGuidNoteGrain[] GuidNotesOf(InProcessTestCluster silo) =>
        [.. AdoNetSource.Notes(silo.Client).OfType<IGuidNoteGrain>()];

    private static Task<CliResult> RunAsync(PostgresTestCluster registers, params string[] arguments) =>
        Cli.RunAsync([.. arguments, "--direct", registers.ConnectionStrings[0]]);

    /// <summary>A record of a move would disturb the other tests of this service.</summary>
    private static Task<PostgresTestCluster> OwnRegistersAsync() => PostgresTestCluster.ShareAsync(slots: 1);

    private Task<CliResult> ImportAsync(PostgresTestCluster registers, string[] arguments) => RunAsync(
        registers, ["import-adonet", "--from", source.Database, "--service-id", AdoNetSource.Service, .. arguments]);

    private async Task StartAndStopAsync(PostgresTestCluster registers, MovePhase phase, string second = "Default") =>
        await (await StartAsync(registers, phase, second)).DisposeAsync();

    private Task<InProcessTestCluster> StartAsync(
        PostgresTestCluster registers, MovePhase phase, string second = "Default", bool isBinary = false) =>
        AdoNetSource.StartSiloAsync(silo =>
        {
            silo.AddAdoNetGrainStorage(
                "old", old => (old.Invariant, old.ConnectionString) = ("Npgsql", source.Database));
            foreach (var name in new[] { "Default", second }.Distinct())
            {
                silo.AddCasPaxosGrainStorage(name, options =>
                {
                    options.ConnectionStrings.Add(registers.ConnectionStrings[0]);
                    (options.MovePhase, options.MoveFrom) = (phase, phase == MovePhase.None ? null : "old");
                    (options.DeleteStateOnClear, options.Timeout) = (true, TimeSpan.FromSeconds(30));
                });
            }

            if (isBinary)
            {
                silo.Services.AddKeyedSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>("Default");
            }
        });
}

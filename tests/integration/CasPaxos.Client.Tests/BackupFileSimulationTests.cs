using CasPaxos.Client.Tests.Restoring;
using CasPaxos.Client.Tests.Undoing;
using CasPaxos.Orleans.Admin;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Client.Tests;

/// <summary>Only erased grains are withheld from a file, and a continued file loses no line.</summary>
public sealed class BackupFileSimulationTests
{
    private const string ExportFile = "ExportFile.cs";

    private static readonly Mutant[] All =
    [
        new(
            "restore-loads-erased-grains",
            "The bulk load of a first restore writes the withheld registers.",
            new Patch("Importer.cs", "&& !_options.Withheld.Contains(line.Key!)", "")),
        new(
            "restore-misses-hashed-grains",
            "An erased grain comes back if its key is hashed.",
            new Patch("FileGrains.cs", "Of(line.Key!, value)", "Of(line.Key!, default)"),
            new Patch("FileGrains.cs", "GrainStateKey.IsHashed(line.Owner.Text)", "false")),
        new(
            "restore-withholds-new-states",
            "An erasure counts although the backup knows it already.",
            new Patch("ErasedGrains.cs", "later.Since(ForgottenNames.In(header))", "later")),
        new(
            "resume-keeps-half-a-line",
            "An encrypted file is continued after its last chunk, and not after its last line.",
            new Patch(ExportFile, "var left = bytes;", "var left = copy?.Length ?? 0;")),
        new(
            "resume-discards-without-key",
            "A file that needs a key counts as damaged, and begins again.",
            new Patch(ExportFile, " when (!BackupCipher.LacksKey(wrong))", "")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public void Exactly_the_grains_that_were_erased_after_a_backup_are_withheld() =>
        Assert.InRange(SeedLoop.Require(ErasedRun.Run, 0, count: 50).Sum(static one => one.Erased), 50, 200);

    [Fact]
    public void An_encrypted_file_that_is_continued_loses_no_line() =>
        Assert.InRange(SeedLoop.Require(ResumeRun.Run, 0, count: 30).Sum(static one => one.Resumes), 15, 1000);

    [Fact]
    public async Task A_restore_finishes_the_transactions_that_an_erased_grain_has_committed()
    {
        var checks = 0;
        foreach (var random in Enumerable.Range(0, 30).Select(static seed => new SimulationRandom(seed)))
        {
            var store = new RegisterStore(new EventQueue(), random);
            var world = new TransferWorld(store, random, hasOutsider: false);
            world.Stir(steps: 40);
            var lines = store.Registers.Select(row => ExportLine.Of(row.Key, row.Value.ETag, row.Value.Payload));
            var header = new ExportHeader(1, ExportKind.Backup, default, default, "", 0)
            {
                Moment = DateTimeOffset.UnixEpoch,
            };
            using var file = new MemoryStream();
            await new ExportContent(header, lines).WriteAsync(file, new Pace(TimeProvider.System), default);
            HashSet<string> erased = [TransferWorld.KeyOf('a').Text];
            var options = new ImportOptions("a test", []) { IsRestore = true, Withheld = erased };

            (options, _) = await ImportTransactions.PrepareAsync(KeyKindTests.NewCluster(), file, options, default);

            var restored = options.Amend(lines).ToDictionary(static line => line.Key!, static line => line.Value);
            foreach (var (transfer, account) in world.DecisionsOf('a').SelectMany(
                one => world.Committed[one].Except("a"), static (one, account) => (one, account)))
            {
                var book = TransferWorld.Decode(restored[TransferWorld.KeyOf(account).Text]!.Value);
                Assert.Contains(transfer, book.CommittedState);
                checks += world.Read(account).CommittedState.Contains(transfer) ? 0 : 1;
            }
        }

        Assert.NotEqual(0, checks);
    }

    [Fact]
    public void Every_patch_fits_the_code() =>
        Assert.All(All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var mutant = All.Single(one => one.Name == name);
        var run = mutant.Patches[0].File == ExportFile ? typeof(ResumeRun) : typeof(ErasedRun);

        var (seed, violation) = SeedLoop.Hunt(MutantCompiler.Build(mutant, run), first: 0, count: 100);

        Assert.Matches("is back|lost|damaged", violation);
        Assert.Null(SeedLoop.EntryOf(run)(seed)[0]);
    }
}

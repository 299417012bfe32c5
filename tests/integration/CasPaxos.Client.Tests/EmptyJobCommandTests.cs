using System.Text;
using CasPaxos.Orleans.Moving;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>An operator confirms that a copy job had nothing to copy.</summary>
[Collection(PostgresFixture.Collection)]
public sealed class EmptyJobCommandTests(PostgresFixture postgres)
{
    private const string Service = "empty-jobs";

    private static readonly CopyCounts Empty = new(0, 0, Absent: 5, 0, Finished: true, default);

    [Fact]
    public async Task The_status_has_a_problem_until_the_empty_job_is_confirmed()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var move = MoveWith(new() { ["coupons"] = Empty, ["baskets"] = Empty with { Copied = 1 } });
        await postgres.RunAsync("put", move.Subject.Key.Text, Encoding.UTF8.GetString(move.Encode()));

        var before = await RunAsync("status");
        var other = await RunAsync("confirm-empty", "baskets");
        var confirmed = await RunAsync("confirm-empty", "coupons");
        var after = await RunAsync("status");
        await postgres.RunAsync("delete", move.Subject.Key.Text);

        Assert.Equal((9, 3, 0, 0), (before.ExitCode, other.ExitCode, confirmed.ExitCode, after.ExitCode));
        Assert.Contains("next: The copy job 'coupons' has found no state", before.Text, StringComparison.Ordinal);
        Assert.Contains("roll out Done", after.Text, StringComparison.Ordinal);

        Task<CliResult> RunAsync(params string[] words) =>
            postgres.RunAsync(["move-in", .. words, "--service-id", Service]);
    }

    [Fact]
    public void An_import_is_empty_only_if_it_has_seen_no_row_at_all()
    {
        var none = Empty with { Absent = 0 };

        Assert.Equal(["import-adonet:a"], EmptyJobs.Find(MoveWith(new() { ["import-adonet:a"] = none })));
        Assert.Empty(EmptyJobs.Find(MoveWith(new() { ["import-adonet:a"] = none, ["import-adonet:b"] = Empty })));
    }

    [Fact]
    public void A_forgotten_job_takes_its_confirmation_along()
    {
        var confirmed = EmptyJobs.Confirm(MoveWith(new() { ["coupons"] = Empty }), "coupons", default);

        Assert.Empty(EmptyJobs.Forget(confirmed, "coupons")!.Copies);
    }

    private static MoveRecord MoveWith(Dictionary<string, CopyCounts> jobs) => MoveRecord.Report(jobs)(
        MoveRecord.Begin(new(Service, "Default", "grains"), default) with { Stage = MoveStage.Moving })!;
}

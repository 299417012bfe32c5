using CasPaxos.Orleans.Chaos.Strain;

namespace CasPaxos.Orleans.Fault.Tests;

public sealed class StrainJudgeTests
{
    private static readonly Result Control = new(Answered: 1000, Failed: 20, Lost: 0, Recovery: 10);

    [Fact]
    public void A_result_at_all_limits_passes()
    {
        Assert.Empty(Judge.FindProblems(new(Answered: 49, Failed: 50, Lost: 0, Recovery: 35), Control));
    }

    [Theory]
    [InlineData(500, 50, 1, 35.0, "1 acknowledged writes are lost")]
    [InlineData(500, 51, 0, 35.0, "51 calls have failed, and 20 on the control")]
    [InlineData(48, 50, 0, 35.0, "only 48 of 98 calls were answered")]
    [InlineData(500, 50, 0, 36.0, "the recovery has taken 36 s, and 10 s on the control")]
    [InlineData(500, 50, 0, null, "the application has not recovered")]
    public void A_result_beyond_one_limit_fails(int answered, int failed, int lost, double? recovery, string problem)
    {
        Assert.Equal([problem], Judge.FindProblems(new(answered, failed, lost, recovery), Control));
    }

    [Fact]
    public void A_control_that_loses_writes_and_never_recovers_excuses_neither()
    {
        var broken = Control with { Lost = 100, Recovery = null };

        Assert.Equal(2, Judge.FindProblems(broken, broken).Count());
        Assert.Empty(Judge.FindProblems(Control with { Recovery = 140 }, broken));
    }

    [Fact]
    public void Without_a_control_a_loss_fails_and_so_does_a_run_without_answers()
    {
        Assert.Empty(Judge.FindProblems(Control, control: null));
        Assert.Single(Judge.FindProblems(Control with { Lost = 1 }, control: null));
        Assert.Single(Judge.FindProblems(Control with { Answered = 0 }, control: null));
    }
}

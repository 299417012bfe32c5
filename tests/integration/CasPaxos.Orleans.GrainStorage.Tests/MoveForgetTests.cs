using CasPaxos.Changes;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>A grain that is forgotten during a move does not return from the source (rule 52).</summary>
public sealed class MoveForgetTests : IDisposable
{
    private readonly MoveCluster _cluster = new();
    private readonly GrainId _grain = Storages.NewGrain();

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Neither_a_read_nor_a_job_nor_an_old_activation_brings_the_state_back(bool wasCopied)
    {
        var neighbour = await _cluster.Old.SetAsync(Storages.NewGrain(), "kept");
        await _cluster.Old.SetAsync(_grain, "secret");
        var prepared = (await _cluster.StartAsync(MovePhase.Prepare)).Storage;
        var held = await prepared.ActivateAsync(_grain);
        await Assert.ThrowsAsync<InvalidOperationException>(ForgetAsync);
        var moving = await _cluster.StartAsync(MovePhase.Move);
        Assert.Equal("secret", await (wasCopied ? moving.Storage : _cluster.Old).TextAsync(_grain));

        var report = await ForgetAsync();

        Assert.Contains("source of the move", Assert.Single(report.Remains));
        Assert.Equal(1, (await moving.CopyAsync(_grain, neighbour)).Copied);
        await Assert.ThrowsAsync<InconsistentStateException>(() => prepared.WriteAsync(_grain, held));
        Assert.Equal((null, "kept"), (await prepared.TextAsync(_grain), await prepared.TextAsync(neighbour)));
        await moving.Storage.SetAsync(_grain, "new");
        Assert.Equal("new", await prepared.TextAsync(_grain));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_job_clears_the_copy_that_it_has_made_while_the_grain_was_forgotten(bool losesAnswer)
    {
        await _cluster.Old.SetAsync(_grain, "secret");
        await _cluster.RollAsync(MovePhase.Prepare, MovePhase.Move);
        var registers = new BeforeCopy(_cluster.Registers.Client(), ForgetAsync, losesAnswer);
        var moving = _cluster.Join(MovePhase.Move, registers: registers);

        await moving.CopyAsync(_grain);

        Assert.Null(await moving.Storage.TextAsync(_grain));
    }

    [Fact]
    public async Task A_job_whose_outcome_is_unknown_keeps_the_new_state_of_a_forgotten_grain()
    {
        await _cluster.Old.SetAsync(_grain, "secret");
        var other = await _cluster.RollAsync(MovePhase.Prepare, MovePhase.Move);
        var registers = new BeforeCopy(_cluster.Registers.Client(), BeginAgainAsync, losesAnswer: true);

        await _cluster.Join(MovePhase.Move, registers: registers).CopyAsync(_grain);

        Assert.Equal("new", await other.Storage.TextAsync(_grain));

        async Task BeginAgainAsync()
        {
            await ForgetAsync();
            await other.Storage.SetAsync(_grain, "new");
        }
    }

    private Task<ForgetReport> ForgetAsync() => new Forget(
            [new ForgetPlan(_cluster.Registers.Client(), new GrainKeys(Storages.ServiceName, _grain))],
            static refusal => new InvalidOperationException(refusal))
        .ApplyAsync(static () => Task.FromResult(new DeactivatedSilos(1, [])), default);

    /// <summary>Lets something happen just before a state gets its register.</summary>
    private sealed class BeforeCopy(IRegisterClient inner, Func<Task> action, bool losesAnswer)
        : DelegatingRegisterClient(inner)
    {
        public override async Task<Outcome> ExecuteAsync(
            RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
        {
            var isCopy = key.Text.EndsWith("/state", StringComparison.Ordinal)
                && operation.Change is Change.CompareAndSwap { Expected.IsAbsent: true };
            await (isCopy ? action() : Task.CompletedTask);
            var outcome = await base.ExecuteAsync(key, operation, timeout, cancellationToken);
            return isCopy && losesAnswer ? new Outcome.Unknown(operation.Id, ETag.Absent, "lost") : outcome;
        }
    }
}

using System.Text;
using CasPaxos.Changes;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using Newtonsoft.Json;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>A grain is not forgotten while other grains need its commit records (rule 52).</summary>
public sealed class CoordinatorForgetTests
{
    private static readonly GrainId Coordinator = GrainId.Create("account", "ada");

    private static readonly RegisterKey Key =
        GrainStateKey.Of("grains", Storages.ServiceName, Coordinator, "balance").Register;

    private readonly RegisterClient _registers = new MemoryCluster().Client();
    private int _deactivations;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_commit_record_shows_in_the_preview_and_keeps_the_grain_until_it_is_confirmed(bool isBinary)
    {
        await StoreAsync(hasRecord: true, isBinary);
        var forget = ForgetOf(_registers, pauses: 0);

        var preview = await forget.PreviewAsync(default);
        await Assert.ThrowsAsync<InvalidOperationException>(() => forget.ApplyAsync(DeactivateAsync, default));

        Assert.Contains("have not confirmed", Assert.Single(preview.Remains));
        Assert.Equal((true, 0), (await ExistsAsync(), _deactivations));
        await StoreAsync(hasRecord: false, isBinary);
        Assert.Empty((await forget.ApplyAsync(DeactivateAsync, default)).Remains);
        Assert.False(await ExistsAsync());
    }

    [Fact]
    public async Task Forgetting_waits_for_a_confirmation_that_is_on_its_way()
    {
        await StoreAsync(hasRecord: true);
        var registers = new BeforeRead(_registers, number: 2, () => StoreAsync(hasRecord: false));

        var report = await ForgetOf(registers, pauses: 1).ApplyAsync(DeactivateAsync, default);

        Assert.Empty(report.Remains);
        Assert.False(await ExistsAsync());
    }

    /// <summary>The second read follows the deactivation, and the third comes just before the deletion.</summary>
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_transaction_that_commits_while_the_grain_is_forgotten_keeps_its_record(int read)
    {
        await StoreAsync(hasRecord: false);
        var forget = ForgetOf(new BeforeRead(_registers, read, () => StoreAsync(hasRecord: true)), pauses: 0);

        await Assert.ThrowsAsync<InvalidOperationException>(() => forget.ApplyAsync(DeactivateAsync, default));

        Assert.True(await ExistsAsync());
    }

    private static Forget ForgetOf(IRegisterClient registers, int pauses) => new(
        [new ForgetPlan(registers, new GrainKeys(Storages.ServiceName, Coordinator))],
        static refusal => new InvalidOperationException(refusal))
    {
        ConfirmationPausesMax = pauses,
    };

    private Task<DeactivatedSilos> DeactivateAsync()
    {
        _deactivations++;
        return Task.FromResult(new DeactivatedSilos(1, []));
    }

    private async Task<bool> ExistsAsync() =>
        Assert.IsType<Outcome.Applied>(await _registers.GetAsync(Key)).Current.Exists;

    private async Task StoreAsync(bool hasRecord, bool isBinary = false)
    {
        var state = new TransactionalStateRecord<TestState>();
        if (hasRecord)
        {
            state.Metadata.CommitRecords[Guid.NewGuid()] = new CommitRecord { WriteParticipants = [] };
        }

        using var silo = OptionsTests.Build(static _ => { }); // Only a silo can serialize references to grains.
        var withIds = new JsonSerializerSettings { PreserveReferencesHandling = PreserveReferencesHandling.Objects };
        var record = isBinary
            ? new BinaryStates(Storages.Serializer, silo.Services).Write(state, null)
            : new GrainStateRecord(false, null, Encoding.UTF8.GetBytes(JsonConvert.SerializeObject(state, withIds)));
        Assert.IsType<Outcome.Applied>(await _registers.PutAsync(Key, record.Encode(packs: true)));
    }

    /// <summary>Lets something happen just before one of the reads of the state.</summary>
    private sealed class BeforeRead(IRegisterClient inner, int number, Func<Task> action)
        : DelegatingRegisterClient(inner)
    {
        private int _reads;

        public override async Task<Outcome> ExecuteAsync(
            RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
        {
            await (key == Key && operation.Change is Change.Read && ++_reads == number ? action() : Task.CompletedTask);
            return await base.ExecuteAsync(key, operation, timeout, cancellationToken);
        }
    }
}

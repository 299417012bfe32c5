using CasPaxos.Orleans.Wire;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Orleans;

/// <summary>
/// The registers of the parts, through the register service. A request may be sent several times: every use of a part
/// tolerates that.
/// </summary>
internal sealed class ServicePartRegisters(GrainRegisterClient client, TimeSpan patience) : IRegisterClient
{
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(10);

    private long _allowedAt;

    public TimeProvider Time => client.Time;

    public static PartStore StoreOf(GrainRegisterClient client, TimeSpan timeout)
    {
        var registers = new ServicePartRegisters(client, timeout);
        return new PartStore(client, registers) { Gate = registers.FindRefusalAsync };
    }

    public async Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        var message = OperationMessage.From(operation, timeout ?? patience);
        try
        {
            var answer = await client.AskSiloAsync(
                key.Text,
                2 * message.Timeout,
                (silo, stop) => silo.PartAsync(key.Text, message, stop),
                cancellationToken);
            return answer.ToOutcome();
        }
        catch (RegisterGrainUnavailableException failure)
        {
            return operation.Change.IsRead
                ? new Outcome.Unavailable(failure.Message)
                : new Outcome.Unknown(operation.Id, ETag.Absent, failure.Message);
        }
    }

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
        this.GetAsync(key, cancellationToken);

    public async Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
    {
        var message = ListQueryMessage.From(query);
        var page = await client.AskSiloAsync(
            query.Prefix,
            query.PageTime(patience),
            (silo, stop) => silo.ListPartsAsync(message, stop),
            cancellationToken);
        return page.ToPage();
    }

    public Exception ToException(RegisterKey key, Outcome outcome) => client.ToException(key, outcome);

    private async ValueTask<string?> FindRefusalAsync(CancellationToken cancellationToken)
    {
        if (Volatile.Read(ref _allowedAt) is not 0 and var since && Time.GetElapsedTime(since) < AskAgainAfter)
        {
            return null;
        }

        try
        {
            var refusal = await client.AskSiloAsync(
                "", patience, static (silo, stop) => silo.FindPartRefusalAsync(stop), cancellationToken);
            Volatile.Write(ref _allowedAt, refusal is null ? Time.GetTimestamp() : 0);
            return refusal;
        }
        catch (RegisterGrainUnavailableException failure)
        {
            return $"The silos cannot be reached. {failure.Message}";
        }
    }
}

using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Wire;

namespace CasPaxos.Orleans.Service;

/// <summary>
/// Executes the batches that reach this silo. Checks the rights for each request (rule 25), and writes the audit log. A
/// request that is refused does not affect the others of its batch.
/// </summary>
internal sealed class ClientRequests(
    SiloRegisters registers, ClientKeys keys, AuditLog audit, ISiloStatusOracle membership)
{
    private readonly ConcurrentDictionary<Guid, RunningBatch> _batches = new();
    private readonly StrongBox<long> _heldBytes = new();
    private readonly long _silo = Random.Shared.NextInt64(long.MinValue, long.MaxValue) | 1;

    /// <summary>See <see cref="IRegisterServiceGrain.ExecuteAsync"/>.</summary>
    public Task<AnswersMessage> ExecuteAsync(Caller caller, Guid id, RequestMessage[] requests)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(requests.Length, RequestMessage.BatchMax);

        // A small message could otherwise name one large value many times.
        var bytes = requests.SkipLast(1).Sum(static request => (long)request.Bytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes, RequestMessage.BatchBytes);
        if (requests.Length == 0)
        {
            return Task.FromResult(ToMessage([]));
        }

        var batch = new RunningBatch(requests, _heldBytes, () => _batches.TryRemove(id, out _), TimeProvider.System);
        if (!_batches.TryAdd(id, batch))
        {
            throw new InvalidOperationException("This batch is already running.");
        }

        var answers = CollectAsync(id);
        batch.Start((request, cancellationToken) => ExecuteAsync(caller, request, cancellationToken));
        return answers;
    }

    /// <summary>See <see cref="IRegisterServiceGrain.CollectAsync"/>.</summary>
    public async Task<AnswersMessage> CollectAsync(Guid id) => _batches.TryGetValue(id, out var batch)
        ? ToMessage(await batch.CollectAsync())
        : throw new InvalidOperationException("The answers are lost: they are too old, or another silo has them.");

    /// <summary>See <see cref="IRegisterServiceGrain.CancelAsync"/>.</summary>
    public void Cancel(Guid id, int index) => _batches.GetValueOrDefault(id)?.Cancel(index);

    /// <summary>Checks that a caller may use a register, or all registers with a prefix.</summary>
    /// <exception cref="UnauthorizedAccessException">The caller may not. Nothing was sent.</exception>
    public void Admit(Caller caller, AccessRights right, string key, string call)
    {
        try
        {
            caller.Demand(right, key);
            keys.Admit(key);
        }
        catch (UnauthorizedAccessException refusal) when (caller.Name is not null)
        {
            audit.Refused(caller, call, key, refusal.Message);
            throw;
        }
    }

    /// <summary>Writes a change to the audit log, if the caller has a name.</summary>
    public Task<OutcomeMessage> AuditIfNamedAsync(
        Caller caller, RegisterKey key, OperationMessage operation, Task<OutcomeMessage> execution) =>
        caller.Name is null || !audit.IsOn ? execution : AuditAsync(caller, key, operation, execution);

    private AnswersMessage ToMessage(AnswerMessage[] answers) =>
        new(_silo, membership.GetActiveSilos().Length, answers);

    private Task<OutcomeMessage> ExecuteAsync(Caller caller, RequestMessage request, CancellationToken cancellation)
    {
        var (key, operation) = (new RegisterKey(request.Key), request.Operation);
        var isRead = operation?.Kind is null or ChangeKind.Read or ChangeKind.SealedRead;
        var call = operation is null ? Enum.GetName(request.Verb) : Enum.GetName(operation.Kind);
        Admit(caller, isRead ? AccessRights.Read : AccessRights.Write, key.Text, call ?? "an unknown request");
        return request.Verb switch
        {
            RequestVerb.Locate => registers.LocateAsync(key, cancellation),
            RequestVerb.ReadPossiblyStale => registers.ReadSeenAsync(key, cancellation),
            RequestVerb.Execute or RequestVerb.ExecuteFenced or RequestVerb.ExecuteExpiring
                when operation is not null => isRead
                ? registers.ExecuteAsync(key, operation, cancellation)
                : AuditIfNamedAsync(caller, key, operation, registers.ExecuteAsync(key, operation, cancellation)),
            _ => throw new ArgumentException($"The request {request.Verb} is unknown or incomplete."),
        };
    }

    private async Task<OutcomeMessage> AuditAsync(
        Caller caller, RegisterKey key, OperationMessage operation, Task<OutcomeMessage> execution)
    {
        try
        {
            var outcome = await execution.ConfigureAwait(false);
            audit.Changed(caller, key.Text, operation.ToOperation(), outcome.ToOutcome());
            return outcome;
        }
        catch (Exception failure)
        {
            audit.Changed(caller, key.Text, operation.ToOperation(), failure);
            throw;
        }
    }
}

using CasPaxos.Orleans;
using CasPaxos.Orleans.Access;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Silo;

/// <summary>
/// The registers, with the rights of the current request's caller. A call without the right for it throws
/// <see cref="UnauthorizedAccessException"/>. Changes are written to the audit log.
/// </summary>
internal sealed class HttpRegisters(
    IRegisterClient registers, AccessControl access, AuditLog audit, IHttpContextAccessor http)
    : IRegisterClient, IHasParts
{
    public TimeProvider Time => registers.Time;

    /// <summary>Only for the parts of a root that the caller has read. No route takes the key of a part.</summary>
    public PartStore? Parts => PartStore.Find(registers);

    private Caller Caller => http.HttpContext?.Features.Get<Caller>()
        ?? throw new InvalidOperationException("The request has no caller: it did not come through HttpAccess.");

    public async Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        var caller = Caller;
        caller.Demand(operation.Change.IsRead ? AccessRights.Read : AccessRights.Write, key.Text);
        if (operation.Change.IsRead || access.IsOpen || !audit.IsOn)
        {
            return await registers.ExecuteAsync(key, operation, timeout, cancellationToken);
        }

        try
        {
            var outcome = await registers.ExecuteAsync(key, operation, timeout, cancellationToken);
            audit.Changed(caller, key.Text, operation, outcome);
            return outcome;
        }
        catch (Exception failure)
        {
            audit.Changed(caller, key.Text, operation, failure);
            throw;
        }
    }

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default)
    {
        Caller.Demand(AccessRights.Read, key.Text);
        return registers.ReadPossiblyStaleAsync(key, cancellationToken);
    }

    public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
    {
        Caller.Demand(AccessRights.Read, query.Prefix);
        return registers.ListAsync(query, cancellationToken);
    }

    public Exception ToException(RegisterKey key, Outcome outcome) => registers.ToException(key, outcome);
}

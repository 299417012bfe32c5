using CasPaxos.Orleans;
using CasPaxos.Orleans.Access;
using CasPaxos.Registers;

namespace CasPaxos.Silo;

/// <summary>
/// The registers, with the rights of the current request's caller. A call without the right for it throws
/// <see cref="UnauthorizedAccessException"/>. Changes are written to the audit log. No route takes the key of a
/// part, so parts are read only for a root that the caller has read.
/// </summary>
internal sealed class HttpRegisters(
    IRegisterClient registers, AccessControl access, AuditLog audit, IHttpContextAccessor http)
    : DelegatingRegisterClient(registers)
{
    private Caller Caller => http.HttpContext?.Features.Get<Caller>()
        ?? throw new InvalidOperationException("The request has no caller: it did not come through HttpAccess.");

    public override async Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        var caller = Caller;
        caller.Demand(operation.Change.IsRead ? AccessRights.Read : AccessRights.Write, key.Text);
        if (operation.Change.IsRead || access.IsOpen || !audit.IsOn)
        {
            return await Inner.ExecuteAsync(key, operation, timeout, cancellationToken);
        }

        try
        {
            var outcome = await Inner.ExecuteAsync(key, operation, timeout, cancellationToken);
            audit.Changed(caller, key.Text, operation, outcome);
            return outcome;
        }
        catch (Exception failure)
        {
            audit.Changed(caller, key.Text, operation, failure);
            throw;
        }
    }

    public override Task<Outcome> ReadPossiblyStaleAsync(
        RegisterKey key, CancellationToken cancellationToken = default)
    {
        Caller.Demand(AccessRights.Read, key.Text);
        return Inner.ReadPossiblyStaleAsync(key, cancellationToken);
    }

    public override Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
    {
        Caller.Demand(AccessRights.Read, query.Prefix);
        return Inner.ListAsync(query, cancellationToken);
    }
}

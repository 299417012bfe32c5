using CasPaxos.Changes;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Wire;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Service;

/// <summary>
/// Serves the parts of logs and large values to the command line and to other clients of this library. A part needs
/// the same right as its root (rule 25). The methods for registers refuse its key.
/// </summary>
internal sealed class ClientParts(SiloRegisters registers, ClientRequests clients)
{
    public Task<OutcomeMessage> ExecuteAsync(
        Caller caller, string key, OperationMessage message, CancellationToken cancellationToken)
    {
        var (register, change) = (new RegisterKey(key), message.ToOperation().Change);
        var isPart = register != SystemKeys.Rests;
        if (isPart)
        {
            Admit(caller, change.IsRead ? AccessRights.Read : AccessRights.Write, key, "Part");
        }

        if (!change.IsRead && !(isPart && change is (Change.Create or Change.Delete)))
        {
            clients.Admit(caller, AccessRights.Admin, key: "", "Part");
        }

        var execution = ApplyAsync(register, message, cancellationToken);
        return change.IsRead ? execution : clients.AuditIfNamedAsync(caller, register, message, execution);
    }

    public async Task<PageMessage> ListAsync(Caller caller, ListQueryMessage query, CancellationToken cancellationToken)
    {
        Admit(caller, AccessRights.Read, query.Prefix, "ListParts");
        var page = await PartStore.Of(registers).Registers.ListAsync(query.ToQuery(), cancellationToken);
        return PageMessage.From(page, query.WithValues);
    }

    private async Task<OutcomeMessage> ApplyAsync(
        RegisterKey key, OperationMessage message, CancellationToken cancellationToken)
    {
        var operation = message.ToOperation();
        try
        {
            var outcome = await FindRefusalAsync(key, operation.Change, cancellationToken)
                ?? await PartStore.Of(registers).Registers.ExecuteAsync(
                    key, operation, message.Timeout, cancellationToken);

            // A writer does not need its own bytes back.
            return OutcomeMessage.From(
                !operation.Change.IsRead && outcome is Outcome.Applied applied
                    ? applied with { Current = applied.Current with { Payload = default } }
                    : outcome,
                position: null);
        }
        catch (RegisterCanceledException cancelled)
        {
            return OutcomeMessage.From(cancelled.Outcome, position: null);
        }
    }

    /// <summary>
    /// Lets a client create only the parts that the header of their root has, and delete only the others. It could
    /// otherwise change a fenced register without a token: by itself, or by an upload that the collector must end.
    /// </summary>
    private async Task<Outcome?> FindRefusalAsync(RegisterKey key, Change change, CancellationToken cancellationToken)
    {
        if (change is not (Change.Create or Change.Delete) || !PartKeys.TryParse(key, out var part, out var root))
        {
            return null;
        }

        var outcome = root is null ? null : await registers.GetAsync(root.Value, cancellationToken);
        if (outcome is not Outcome.Applied { Current: var found })
        {
            return outcome ?? new Outcome.Unavailable("The key of the root is too long. Use the stores directly.");
        }

        var claims = new Claims(found);
        var isAllowed = change is Change.Delete
            ? claims.Of(part) == Claim.None
            : claims.Of(part) != Claim.None && claims.Root is { Kind: not RootKind.Value };
        return isAllowed ? null : new Outcome.Unavailable("The root does not allow this change of its parts now.");
    }

    private void Admit(Caller caller, AccessRights right, string keyOrPrefix, string call) => clients.Admit(
        caller,
        right,
        PartKeys.FindRootBeginning(keyOrPrefix) ?? throw new UnauthorizedAccessException(
            "A silo serves only the parts of one register at a time. Use the stores directly for all parts."),
        call);
}

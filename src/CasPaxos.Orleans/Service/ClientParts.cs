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
    public async Task<OutcomeMessage> ExecuteAsync(
        Caller caller, string key, OperationMessage message, CancellationToken cancellationToken)
    {
        var (register, operation) = (new RegisterKey(key), message.ToOperation());
        var isRead = operation.Change.IsRead;
        if (register != SystemKeys.Rests)
        {
            Admit(caller, isRead ? AccessRights.Read : AccessRights.Write, key, "Part");
        }
        else if (!isRead)
        {
            clients.Admit(caller, AccessRights.Admin, key: "", "Rest");
        }

        try
        {
            var outcome = await PartStore.Of(registers).Registers.ExecuteAsync(
                register, operation, message.Timeout, cancellationToken);

            // A writer does not need its own bytes back.
            return OutcomeMessage.From(
                !isRead && outcome is Outcome.Applied applied
                    ? applied with { Current = applied.Current with { Payload = default } }
                    : outcome,
                position: null);
        }
        catch (RegisterCanceledException cancelled)
        {
            return OutcomeMessage.From(cancelled.Outcome, position: null);
        }
    }

    public async Task<PageMessage> ListAsync(Caller caller, ListQueryMessage query, CancellationToken cancellationToken)
    {
        Admit(caller, AccessRights.Read, query.Prefix, "ListParts");
        var page = await PartStore.Of(registers).Registers.ListAsync(query.ToQuery(), cancellationToken);
        return PageMessage.From(page, query.WithValues);
    }

    private void Admit(Caller caller, AccessRights right, string keyOrPrefix, string call) => clients.Admit(
        caller,
        right,
        PartKeys.FindRootBeginning(keyOrPrefix) ?? throw new UnauthorizedAccessException(
            "A silo serves only the parts of one register at a time. Use the stores directly for all parts."),
        call);
}

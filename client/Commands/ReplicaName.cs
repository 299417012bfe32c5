using System.Text.RegularExpressions;
using CasPaxos.Grpc;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Validation;
using CasPaxos.Postgres;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Client;

/// <summary>
/// How an operator names a replica: by its address, by the host in it, or by its number. It keeps no connection string,
/// so messages may show it.
/// </summary>
internal sealed partial class ReplicaName
{
    private readonly int? _number;
    private readonly string _address = "";

    /// <exception cref="CommandFailedException">The text is missing, or names no place.</exception>
    public ReplicaName(string? text)
    {
        text = text?.Trim() is [_, ..] given
            ? given
            : throw CommandFailedException.Usage($"{ChangeOptions.Replica.Name} is missing.");
        if (NumberText.Read(text) is { } number and >= -int.MaxValue and <= int.MaxValue)
        {
            _number = (int)number;
        }
        else if (NodeAccess.IsAddress(text) && Uri.TryCreate(text, UriKind.Absolute, out var node))
        {
            _address = NodeAddress.Of(node);
        }
        else if (ConnectionForms.IsMeant(text))
        {
            var store = DatabaseStores.Of(text, slot: 0, new PostgresAcceptorOptions());
            using (store as IDisposable)
            {
                _address = store.Address;
            }
        }
        else
        {
            _address = text;
        }
    }

    public static ReplicaName Of(CommandContext context) => new(context.Get(ChangeOptions.Replica));

    /// <summary>Returns the replica's number. For a repeated command, it may have left in the last change.</summary>
    /// <param name="record">The members, and the history of their changes.</param>
    /// <param name="reachedAt">Returns the address by which this command reaches a replica.</param>
    /// <exception cref="CommandFailedException">No replica has this address, or several have.</exception>
    public int Find(ConfigurationRecord record, Func<int, string?> reachedAt)
    {
        var now = record.Configuration;
        return _number ?? FindMember(now, slot => now.Members[slot].Address) ?? FindFormer(record)
            ?? FindMember(now, reachedAt) ?? throw Refuse(
                $"The cluster has no replica at '{Redaction.OfName(_address)}'. " +
                $"It has {ListOf(now, now.All.ToList())}.");
    }

    /// <summary>Does the same without a quorum, from what the stores say.</summary>
    public async Task<int> FindAsync(ConnectionSettings.Direct settings, CancellationToken cancellationToken)
    {
        if (_number is { } number)
        {
            return number;
        }

        using var stores = new FoundStores(DirectService.Find(settings), DirectService.FindOthers(settings));
        Configuration newest;
        do
        {
            await stores.ProbeAsync(cancellationToken);
            newest = ClusterDecisions.FindNewest(stores.Facts, settings.ClusterId, stores.Listed);
            stores.FindMembers(newest);
        }
        while (stores.HasNew);

        return Find(new(newest), slot => stores.Find(newest, newest.Members[slot], slot)?.Address);
    }

    /// <summary>Returns the replica that has left in the last change; null if this name is a number.</summary>
    /// <param name="record">The members, and the history of their changes.</param>
    /// <param name="successor">The member whose address it has had; null for the address of this name.</param>
    public int? FindFormer(ConfigurationRecord record, int? successor = null)
    {
        var now = record.Configuration;
        var left =
            from begun in record.History
            where _number is null && record.Change is null && begun.Epoch == now.Epoch - 1
            from found in Leaving().Matches(begun.What)
            let address = found.Groups["address"].Value
            where successor is { } slot ? now.Members.ElementAtOrDefault(slot).Address == address : IsOf(address)
            select NumberText.Read(found.Groups["slot"].Value);
        return (int?)left.FirstOrDefault(number => !now.All.Contains((int)number!));
    }

    private int? FindMember(Configuration now, Func<int, string?> addressOf)
    {
        // While a replica is replaced at its own address, that address means the one that leaves.
        var found = now.All.ToList().Where(slot => IsOf(addressOf(slot)))
            .OrderBy(slot => now.Members[slot].Since)
            .DistinctBy(slot => now.Members[slot].Address ?? addressOf(slot)).ToList();
        return found switch
        {
            [] => null,
            [var only] => only,
            _ => throw Refuse($"'{Redaction.OfName(_address)}' fits several replicas: {ListOf(now, found)}. Name one."),
        };
    }

    /// <summary>The scheme, the database and the port may be left out.</summary>
    private bool IsOf(string? address) =>
        (_address.Contains("://", StringComparison.Ordinal) ? address : address?.Split("://", 2)[^1]) is { } form
        && form.StartsWith(_address, StringComparison.OrdinalIgnoreCase)
        && (form.Length == _address.Length || form[_address.Length] is ':' or ',' or '/');

    private static string ListOf(Configuration now, IEnumerable<int> slots) =>
        string.Join(", ", slots.Select(slot => $"replica {slot} at {now.Members[slot].Address}"));

    private static CommandFailedException Refuse(string why) =>
        new(ExitCodes.Refused, $"Refused, nothing was changed. {why}");

    [GeneratedRegex(@"slot (?<slot>[0-9]{1,4}) \((?<address>[^()]*)\) leaves")]
    private static partial Regex Leaving();
}

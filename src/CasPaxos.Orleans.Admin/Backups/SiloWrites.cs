using CasPaxos.Logs.Formats;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// The registers of a backup that a silo creates or watches without any call. All else that it writes by itself is in
/// the cluster's own registers, or in <see cref="ReservedKeys.OfProcesses"/>. Pure.
/// </summary>
internal sealed class SiloWrites : ISiloWrites
{
    public bool IsPlaceholder(RegisterKey key, Snapshot present)
    {
        try
        {
            // The version counts every append, so a queue whose events are delivered and trimmed still counts as used.
            return StoredKinds.Of(key.Text).IsMadeAtStart
                ? !present.Exists || LogRootFormat.Decode(present.Payload) is { Version: 0, Snapshot: null }
                : StoredKinds.Moves.Has(key.Text) && (!present.Exists
                    || MoveRecord.Decode(key, present.Payload) is { Stage: MoveStage.Prepared, Copies.IsEmpty: true });
        }
        catch (Exception unknown) when (unknown is FormatException or InvalidDataException)
        {
            return false;
        }
    }

    /// <summary>Orleans reads a shard of jobs only when it claims it, and stores its own copy from then on.</summary>
    public string? FindObstacle(RegisterKey key, Snapshot present)
    {
        try
        {
            return StoredKinds.JobShards.Has(key.Text)
                && LogRootFormat.Decode(present.Payload).Metadata
                    .GetValueOrDefault(OrleansInternals.Jobs.OwnerProperty) is [_, ..] owner
                ? $"Warning: the durable jobs that a silo such as {ShellText.Escape(owner)} has loaded are not " +
                    "imported, and count as conflicts. Stop the silos that run jobs, and repeat the command. If " +
                    "they have crashed, import with --accept-loss."
                : null;
        }
        catch (Exception unknown) when (unknown is FormatException or InvalidDataException)
        {
            return null; // No silo can run a damaged shard.
        }
    }

    public bool StartsWork(string key) => StoredKinds.Of(key).IsMadeAtStart
        || (StoredKinds.Journals.Has(key)
            && GrainLogNames.TryParseJournal(key[ReservedKeys.Logs.Length..], out var journal)
            && $"{journal.Grain.Type}/" == OrleansInternals.Jobs.JournalPrefix);

    public string? FindFamily(string key) =>
        StoredKinds.Queues.Has(key) && QueueName.FromLog(key[ReservedKeys.Logs.Length..]) is { } queue
            ? ReservedKeys.Logs + queue.Provider.QueuePrefix
            : null;
}

using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>
/// Names the members at which a payload and a class differ. It never quotes the message of a serializer's exception,
/// since that may contain stored values.
/// </summary>
internal sealed class PayloadCheck(IGrainStorageSerializer usual, IServiceProvider services)
{
    private const string Dropped = "It is stored, but the next write drops it.";
    private const string Kept =
        "This build lacks it. Writes keep it, or fail if they cannot. To drop it, use [RemovedMembers].";

    private readonly BinaryInspector _binary = new(services.GetRequiredService<Serializer>());

    /// <summary>Says why a read has failed. Only a binary grain state has a shape.</summary>
    public IEnumerable<Observation> ExplainRefusal(
        Type type, ReadOnlyMemory<byte> payload, Exception failure, ReadOnlyMemory<byte> shape = default)
    {
        var problems = shape.IsEmpty && usual is not OrleansGrainStorageSerializer
            ? []
            : _binary.Inspect(type, payload, shape).Where(static one => one.Kind == MemberProblemKind.Unreadable);
        var loss = PayloadComparison.Explain(type, payload, failure);
        var reason = $"It cannot be read ({failure.GetType().Name}). Keep the name and the type that it was stored " +
            "with, and the serializer.";
        return problems.Select(static one => Describe(FindingKind.Refused, one))
            .DefaultIfEmpty(new(FindingKind.Refused, loss.Type, loss.Member, reason));
    }

    /// <summary>Says what a state that was just read lacks of its record.</summary>
    public IEnumerable<Observation> FindLosses<T>(GrainStateRecord record, T? state, UnknownMembers? kept)
    {
        if (!record.IsBinary && usual is not OrleansGrainStorageSerializer)
        {
            var names = (kept?.All ?? []).Select(static one => one.Loss.Member).ToHashSet();
            return PayloadComparison.FindLosses(usual, record.Payload, state).Select(
                loss => loss.Kind == LossKind.Dropped && names.Contains(loss.Member.Split('.')[^1])
                    ? new(FindingKind.UnknownMember, loss.Type, loss.Member, Kept)
                    : Describe(loss));
        }

        // Without a shape, the storage neither keeps unknown members nor refuses a wrong read.
        return _binary.Inspect(typeof(T), record.Payload, record.Shape).Select(problem => problem.Kind switch
        {
            MemberProblemKind.Unreadable => Describe(FindingKind.Changed, problem),
            _ when record.IsBinary => new(FindingKind.UnknownMember, problem.Type, problem.Member, Kept),
            _ => new(FindingKind.Dropped, problem.Type, problem.Member, Dropped),
        });
    }

    private static Observation Describe(FindingKind kind, MemberProblem problem) =>
        new(kind, problem.Type, problem.Member, $"It {problem.Reason}");

    private static Observation Describe(MemberLoss loss)
    {
        var (kind, reason) = loss.Kind switch
        {
            LossKind.Dropped => (FindingKind.Dropped, Dropped),
            LossKind.Changed => (FindingKind.Changed, "The next write stores another value."),
            LossKind.Recomputed => (FindingKind.Changed,
                "It is computed, and differs from the stored value. Accept it if it was always computed."),
            _ => (FindingKind.NotChecked, "It can be read, but its members cannot be compared as JSON."),
        };
        return new(kind, loss.Type, loss.Member, reason);
    }
}

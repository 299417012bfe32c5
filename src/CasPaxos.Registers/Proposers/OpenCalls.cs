using CasPaxos.Changes;
using CasPaxos.Proposers;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Proposers;

/// <summary>The calls that wait for one proposer, and the memory that they hold. Not safe for concurrent use.</summary>
/// <param name="memory">The limit for the calls of all proposers.</param>
internal sealed class OpenCalls(ByteLimit memory)
{
    /// <summary>The approximate size of a call without its value, in bytes.</summary>
    private const int Overhead = 1024;

    private readonly Dictionary<long, Mail.Submitted> _calls = [];

    /// <summary>The size of the latest value that a call has brought, in bytes.</summary>
    public int LatestBytes { get; private set; }

    /// <summary>True once a value was replaced. A register that was only created or read may never return.</summary>
    public bool HasReplaced { get; private set; }

    /// <summary>Returns how much memory an operation holds until it is answered, in bytes.</summary>
    public static int BytesOf(Operation operation) => Overhead + operation.Change switch
    {
        Change.Put put => put.Payload.Length,
        Change.Create create => create.Payload.Length,
        Change.CompareAndSwap swap => swap.Payload.Length,
        Change.Append append => append.Bytes.Length,
        Change.Custom custom => custom.Arguments.Length,
        _ => 0,
    };

    /// <summary>Adds a call whose memory was taken from the limit.</summary>
    public void Add(Mail.Submitted call)
    {
        _calls.Add(call.Ticket, call);
        LatestBytes = BytesOf(call.Operation);
    }

    public void Answer(Effect.Answer answer)
    {
        if (_calls.Remove(answer.Ticket, out var call))
        {
            HasReplaced |= answer.Outcome is Outcome.Applied { Created: false } && !call.Operation.Change.IsRead;
            memory.Release(BytesOf(call.Operation));
            call.Call.SetResult(answer.Outcome);
        }
    }

    /// <summary>Ends all calls with an exception, also those that are still in the mail.</summary>
    public void Fail(Exception exception, IEnumerable<Mail> unread)
    {
        foreach (var call in _calls.Values.Concat(unread.OfType<Mail.Submitted>()))
        {
            if (call.Call.TrySetException(exception))
            {
                memory.Release(BytesOf(call.Operation));
            }
        }
    }
}

using System.Buffers.Text;
using System.Collections.Frozen;
using System.Globalization;
using System.Text;
using CasPaxos.Locks;

namespace CasPaxos.Changes;

/// <summary>The changes that a proposer can apply: the built-in ones and those registered by name. Immutable.</summary>
public sealed class ChangeCatalog
{
    /// <summary>The default size limit of a payload: 1 MiB.</summary>
    public const int PayloadBytesDefault = 1024 * 1024;

    private static readonly ChangeResult.Keep Keep = new();

    private readonly FrozenDictionary<string, ChangeFunction> _custom;

    /// <summary>Makes a catalog.</summary>
    /// <param name="payloadBytesMax">The largest payload of a register, in bytes; 1 or more.</param>
    /// <param name="custom">The application's own changes, by name. All proposers must have the same ones.</param>
    public ChangeCatalog(
        int payloadBytesMax = PayloadBytesDefault, IReadOnlyDictionary<string, ChangeFunction>? custom = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(payloadBytesMax, 1);
        PayloadBytesMax = payloadBytesMax;
        _custom = (custom ?? new Dictionary<string, ChangeFunction>()).ToFrozenDictionary(StringComparer.Ordinal);
    }

    /// <summary>The largest payload of a register, in bytes.</summary>
    public int PayloadBytesMax { get; }

    /// <summary>Refuses an invalid change before anything is sent.</summary>
    /// <exception cref="ArgumentException">
    /// The payload is over the limit, or no change of that name is registered.
    /// </exception>
    public void Validate(Change change)
    {
        ArgumentNullException.ThrowIfNull(change);
        var bytes = change switch
        {
            Change.Put put => put.Payload.Length,
            Change.Create create => create.Payload.Length,
            Change.CompareAndSwap swap => swap.Payload.Length,
            Change.Append append => append.Bytes.Length,
            Change.Custom custom => custom.Arguments.Length,
            _ => 0,
        };
        if (bytes > PayloadBytesMax)
        {
            throw new ArgumentException(
                $"A value of {bytes} bytes is over the limit of {PayloadBytesMax} bytes. Store less, or raise the " +
                "limit. On Orleans, it is the setting ValueBytesMax, such as CasPaxos:ValueBytesMax, on every silo.",
                nameof(change));
        }

        if (change is Change.Custom { Name: var name } && Find(name) is null)
        {
            throw new ArgumentException($"No change is registered under the name '{name}'.", nameof(change));
        }
    }

    /// <summary>Computes the result of a change. Pure, except that a custom change may throw.</summary>
    public ChangeResult Evaluate(Change change, Snapshot current)
    {
        var result = change switch
        {
            Change.Read or Change.SealedRead => Keep,
            Change.Put put => new ChangeResult.Write(put.Payload),
            Change.Create or Change.CompareAndSwap when CheckWrite(change, current) is { } reason => Refuse(reason),
            Change.Create create => new ChangeResult.Write(create.Payload),
            Change.CompareAndSwap swap => new ChangeResult.Write(swap.Payload),
            Change.Delete delete => Delete(delete, current),
            Change.Increment increment => Increment(increment, current),
            Change.Append append => new ChangeResult.Write(Concatenate(current.Payload.Span, append.Bytes.Span)),
            Change.Fence or Change.Unfence =>
                current.Exists ? new ChangeResult.Write(current.Payload) : new ChangeResult.Delete(),
            Change.Custom custom => Own(Find(custom.Name)!(current, custom.Arguments)
                ?? throw new InvalidOperationException($"The change '{custom.Name}' returned null.")),
        };

        // A fence keeps the value, which a higher limit may have admitted.
        return result is ChangeResult.Write write && write.Payload.Length > PayloadBytesMax
            && change is not (Change.Fence or Change.Unfence)
            ? Refuse(RefusalReason.TooLarge)
            : result;
    }

    /// <summary>Returns why the condition of a write fails; null if it holds, or if the write has none.</summary>
    internal static RefusalReason? CheckWrite(Change write, Snapshot current) => write switch
    {
        Change.Create when current.Exists => RefusalReason.Exists,
        Change.CompareAndSwap swap when swap.Expected != current.ETag => RefusalReason.ETagMismatch,
        _ => null,
    };

    /// <summary>
    /// Copies the payload of a custom change. Its function may reuse the buffer, but answers still refer to the payload
    /// (rule 23).
    /// </summary>
    private static ChangeResult Own(ChangeResult result) =>
        result is ChangeResult.Write write ? new ChangeResult.Write(write.Payload.ToArray()) : result;

    private ChangeFunction? Find(string name) => LockQueue.FindChange(name) ?? _custom.GetValueOrDefault(name);

    private static ChangeResult.Refuse Refuse(RefusalReason reason) => new(reason);

    private static ChangeResult Delete(Change.Delete delete, Snapshot current) =>
        !current.Exists ? Refuse(RefusalReason.Absent)
        : delete.Expected is { } expected && expected != current.ETag ? Refuse(RefusalReason.ETagMismatch)
        : new ChangeResult.Delete();

    private static ChangeResult Increment(Change.Increment increment, Snapshot current)
    {
        long number = 0;
        if (current.Exists
            && !(Utf8Parser.TryParse(current.Payload.Span, out number, out var read) && read == current.Payload.Length))
        {
            return Refuse(RefusalReason.NotANumber);
        }

        var sum = unchecked(number + increment.By);

        // The sum overflowed if both addends have the same sign and the sum has the other one.
        return ((number ^ sum) & (increment.By ^ sum)) < 0
            ? Refuse(RefusalReason.Overflow)
            : new ChangeResult.Write(Encoding.ASCII.GetBytes(sum.ToString(CultureInfo.InvariantCulture)));
    }

    private static byte[] Concatenate(ReadOnlySpan<byte> head, ReadOnlySpan<byte> tail)
    {
        var joined = new byte[head.Length + tail.Length];
        head.CopyTo(joined);
        tail.CopyTo(joined.AsSpan(head.Length));
        return joined;
    }
}

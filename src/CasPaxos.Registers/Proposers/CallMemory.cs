using CasPaxos.Changes;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Proposers;

/// <summary>Lets the calls of a client wait for memory, as long as they would wait for a quorum.</summary>
internal sealed class CallMemory(RegisterClient client)
{
    /// <summary>The approximate size of a call without its value, in bytes.</summary>
    private const int Overhead = 1024;

    private readonly ByteLimit _operations = new(client.Options.Memory.OperationBytes);

    // No flood may keep a heartbeat waiting, and no flood of activations the calls of active grains.
    private readonly ByteLine _sessions = new(client.Options.Memory.OperationBytes / 4);
    private readonly ByteLine _activations = new(client.Options.Memory.OperationBytes / 2, Backlog.BacklogMax);

    /// <summary>For the states that grain storages have serialized, whether they wait or are in flight.</summary>
    public ByteLine States { get; } = new(client.Options.Memory.StateBytes);

    /// <summary>The bytes of the calls that have no answer yet, and do not wait for memory.</summary>
    public long HeldBytes => _operations.HeldBytes + _sessions.HeldBytes + _activations.HeldBytes;

    public ByteLine LineOf(RegisterKey key, Operation operation, int bytes) =>
        SessionKeys.Contains(key) ? _sessions : operation.IsActivation ? _activations : _operations.LineOf(bytes);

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

    /// <summary>Waits until the bytes of a call fit, and takes them.</summary>
    /// <param name="key">The register of the call.</param>
    /// <param name="line">The line of the call.</param>
    /// <param name="bytes">Its size.</param>
    /// <param name="timeout">Its time, or <see cref="Deadline.PatientArgument"/>.</param>
    /// <param name="mayBeRefused">True to fail at once if too many such calls wait.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>Why nothing was taken; null if the bytes were.</returns>
    public async Task<string?> WaitAsync(
        RegisterKey key,
        ByteLine line,
        long bytes,
        TimeSpan timeout,
        bool mayBeRefused,
        CancellationToken cancellationToken)
    {
        var (time, longest) = (client.RunningTime, Deadline.Longest(timeout));
        var (began, admission) = (time.GetTimestamp(), client.StripeOf(key).AdmissionOf(client.Configuration.For(key)));
        if (!await line.WaitAsync(bytes, mayBeRefused, longest - admission.Reserve(longest), time, cancellationToken)
            .ConfigureAwait(Surroundings.AnyThread))
        {
            return cancellationToken.IsCancellationRequested ? "The caller cancelled."
                : admission.IsInReach() ? client.Options.Memory.Explain("waiting operations", _operations.Most)
                : admission.Reason();
        }

        // Without a quorum, the calls of a long line would otherwise wait for it one after the other.
        var silenceMax = admission.FindSilenceMax();
        if (timeout == Deadline.PatientArgument && !admission.IsInReach()
            && admission.Silence(forWrites: true, since: began) >= silenceMax)
        {
            line.Release(bytes);
            return $"{Deadline.NoAnswer(silenceMax)} Last failure: {admission.Problems()}";
        }

        return null;
    }
}

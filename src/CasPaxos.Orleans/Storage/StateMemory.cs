using System.Collections.Concurrent;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using Orleans.Concurrency;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Keeps a burst of writes from exhausting the memory. A write serializes its state within its call. Only while
/// serialized states fill their share does it wait before that, as Orleans' ADO.NET storage does for a connection. Safe
/// for concurrent use.
/// </summary>
/// <param name="registers">The registers of the storage.</param>
/// <param name="options">Its options.</param>
/// <param name="findGrain">Returns the grain that is running; null for none.</param>
internal sealed class StateMemory(
    IRegisterClient registers, CasPaxosGrainStorageOptions options, Func<object?> findGrain)
{
    private readonly ConcurrentDictionary<Type, bool> _interleaving = [];
    private volatile int _latestBytes = 1;

    /// <summary>Null while the registers are closed, and if they have no proposers in this process.</summary>
    private RegisterClient? Client =>
        field ??= registers.Find<HostedRegisters>() is { IsOpen: false } ? null : HostedRegisters.ClientOf(registers);

    /// <summary>Waits until another state fits, or the time is over. It usually completes at once.</summary>
    public async ValueTask<Turn> EnterAsync(RegisterKey key, CancellationToken cancellationToken)
    {
        if (Client is not { } client)
        {
            return new Turn(this, line: null, held: 0);
        }

        var (line, bytes) = (client.Memory.States, _latestBytes);
        var isHeld = line.TryTake(bytes) || (!Interleaves(findGrain()) && await client.Memory.WaitAsync(
            key, line, bytes, options.TimeLimit.TimeoutFor(registers), mayBeRefused: false, cancellationToken) is null);
        return new Turn(this, line, isHeld ? bytes : 0);
    }

    /// <summary>Another call of such a grain could be in the middle of a change when the wait ends.</summary>
    private bool Interleaves(object? grain) => grain is not null && _interleaving.GetOrAdd(
        grain.GetType(),
        static type => type.IsDefined(typeof(ReentrantAttribute), inherit: true)
            || type.IsDefined(typeof(MayInterleaveAttribute), inherit: true)
            || type.GetInterfaces().SelectMany(static one => one.GetMethods())
                .Any(static method => method.IsDefined(typeof(AlwaysInterleaveAttribute), inherit: false)
                    && method.DeclaringType!.Assembly != typeof(IGrain).Assembly));

    /// <summary>The memory of one write.</summary>
    internal sealed class Turn(StateMemory memory, ByteLine? line, int held) : IDisposable
    {
        /// <summary>Replaces the expected size by the real one.</summary>
        public void Serialized(int size)
        {
            // No single state may fill the share, since all other writes would then wait for its upload.
            size = (int)Math.Min(size, memory.Client?.Options.Memory.StateBytes / 4 ?? 0);
            line?.Take(size);
            line?.Release(held);
            (held, memory._latestBytes) = (size, Math.Max(1, size));
        }

        public void Dispose() => line?.Release(held);
    }
}

using System.Diagnostics.CodeAnalysis;

namespace CasPaxos;

/// <summary>
/// Assertions, which are always on. Each must hold for every input, also for damaged rows and for the replies of a
/// faulty acceptor. So a failure means a defect in this library, or damaged memory. Pass a constant name: an assertion
/// that holds then allocates nothing.
/// </summary>
internal static class Invariant
{
    /// <summary>Raised on the thread of each failure, for the logs of hosts. It may hold locks.</summary>
    public static event Action<InvariantException>? Broken;

    /// <summary>For code whose host fails the operation if it throws.</summary>
    /// <exception cref="InvariantException">The condition is false.</exception>
    public static void Require([DoesNotReturnIf(false)] bool condition, string name)
    {
        if (!condition)
        {
            throw Report(name);
        }
    }

    /// <summary>For code that must not throw, such as the writer of a store. It reports, and returns false.</summary>
    public static bool Holds(bool condition, string name)
    {
        if (!condition)
        {
            Report(name);
        }

        return condition;
    }

    /// <summary>Tells the logs of a failure, and returns it.</summary>
    public static InvariantException Report(string name)
    {
        var failure = new InvariantException(name);
        foreach (var handler in Delegate.EnumerateInvocationList(Broken))
        {
            try
            {
                handler(failure);
            }
#pragma warning disable CA1031 // A log that fails must not keep the operation from failing in order.
            catch (Exception)
#pragma warning restore CA1031
            {
            }
        }

        return failure;
    }
}

/// <summary>It derives from no type that the library catches as a refusal.</summary>
#pragma warning disable CA1064 // No caller can do anything about it that it would not do about any exception.
internal sealed class InvariantException(string name)
    : Exception($"CasPaxos has found a defect in itself. This invariant is broken: {name}.");
#pragma warning restore CA1064

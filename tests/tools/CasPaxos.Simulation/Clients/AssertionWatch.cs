namespace CasPaxos.Simulation;

/// <summary>
/// Notices the failed assertions of the library on this thread until it is disposed, also those that the library
/// catches or does not throw.
/// </summary>
internal sealed class AssertionWatch : IDisposable
{
    [ThreadStatic]
    private static Action<string>? _current;

    private readonly Action<string>? _outer = _current;

    static AssertionWatch() => Invariant.Broken += static failure => _current?.Invoke(failure.Message.TrimEnd('.'));

    public AssertionWatch(Action<string> violate) => _current = violate;

    public void Dispose() => _current = _outer;
}

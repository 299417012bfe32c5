namespace CasPaxos.Registers.Acceptors;

/// <summary>
/// Keeps the requests together that one thread makes in a row. An idle proposer or queue starts its work only when the
/// scope ends. Otherwise it would send the first request alone, and the others would need a second round.
/// </summary>
/// <remarks>Neither the code in a scope nor the deferred work may block or throw.</remarks>
internal readonly ref struct BatchScope
{
    [ThreadStatic]
    private static List<Action>? _deferred;

    private readonly List<Action>? _own; // Null inside another scope.

    private BatchScope(List<Action> own) => _own = own;

    public static BatchScope Begin() => _deferred is null ? new(_deferred = []) : default;

    /// <summary>Does the work when the scope of this thread ends, or now if there is none.</summary>
    public static void Defer(Action work)
    {
        if (_deferred is { } deferred)
        {
            deferred.Add(work);
        }
        else
        {
            work();
        }
    }

    public void Dispose()
    {
        if (_own is null)
        {
            return;
        }

        for (var i = 0; i < _own.Count; i++) // The list grows: the queues start after all proposers.
        {
            _own[i]();
        }

        _deferred = null;
    }
}

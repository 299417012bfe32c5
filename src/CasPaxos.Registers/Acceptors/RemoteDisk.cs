namespace CasPaxos.Registers.Acceptors;

/// <summary>What the latest answer of another process has said about its disk. Safe for concurrent use.</summary>
internal sealed class RemoteDisk
{
    private volatile bool _isCold;
    private long _debtEnd; // By Environment.TickCount64.

    /// <inheritdoc cref="IDiskAcceptor.IsCold"/>
    public bool IsCold => _isCold;

    /// <inheritdoc cref="IDiskAcceptor.ScanDebt"/>
    public TimeSpan ScanDebt =>
        TimeSpan.FromMilliseconds(Math.Max(0, Volatile.Read(ref _debtEnd) - Environment.TickCount64));

    public void Note(bool isCold, TimeSpan scanDebt)
    {
        _isCold = isCold;
        Volatile.Write(ref _debtEnd, isCold ? Environment.TickCount64 + (long)scanDebt.TotalMilliseconds : 0);
    }
}

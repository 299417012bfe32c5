using CasPaxos.Registers;
using CasPaxos.Registers.ChangeLogs;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Direct;

/// <summary>Says once that a backup or a view would gain from the change log. Safe for concurrent use.</summary>
internal sealed partial class ChangeLogHint
{
    private int _isGiven;

    /// <summary>Call it when too few replicas have a journal.</summary>
    public void Give(RegisterClient registers, ILogger logger)
    {
        if (_isGiven == 0 && ClusterLogs.ArePossible(registers) && Interlocked.Exchange(ref _isGiven, 1) == 0)
        {
            LogOff(logger);
        }
    }

    [LoggerMessage(2790, LogLevel.Information,
        "The change log of the replicas is off or incomplete. So a continuous backup has one restore point each " +
        "BackupInterval, and views compare all keys. To turn it on, the owner of the databases runs 'caspaxos " +
        "cluster change-log on'. It slows writes.")]
    private static partial void LogOff(ILogger logger);
}

using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Storage;

/// <summary>Names each stored member that this build lacks, once.</summary>
internal sealed partial class UnknownMemberReports(ILogger logger)
{
    /// <summary>The names come from stored data, which may have any number of them.</summary>
    private const int ReportsMax = 1000;

    private readonly ConcurrentDictionary<(MemberProblem Member, bool IsReplaced), bool> _reported = [];

    public void AfterRead(UnknownMembers? members)
    {
        foreach (var member in members?.All ?? [])
        {
            if (IsNew(member.Loss, isReplaced: false))
            {
                LogUnknownMember(member.Loss.Type, member.Loss.Member);
            }
        }
    }

    public void AfterWrite(UnknownMembers? members)
    {
        foreach (var member in members?.Replaced ?? [])
        {
            if (IsNew(member, isReplaced: true))
            {
                LogReplaced(member.Type, member.Member);
            }
        }
    }

    private bool IsNew(MemberProblem member, bool isReplaced) => !_reported.ContainsKey((member, isReplaced))
        && _reported.Count < ReportsMax && _reported.TryAdd((member, isReplaced), true);

    [LoggerMessage(4030, LogLevel.Warning,
        "Stored states have the member {Type}.{Member}, which this application version lacks. Writes keep its value. " +
        "If it was removed on purpose, name it in [RemovedMembers] on the type.")]
    private partial void LogUnknownMember(string type, string member);

    [LoggerMessage(4031, LogLevel.Warning,
        "A write has removed a {Type} with the stored member {Member}, which this application version lacks, and has " +
        "added another one without it. If the new one is meant as an edited copy, give the type a member named Id, " +
        "or deploy a version that has the member.")]
    private partial void LogReplaced(string type, string member);
}

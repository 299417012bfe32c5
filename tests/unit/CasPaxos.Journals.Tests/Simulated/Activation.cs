using System.Text;
using CasPaxos.Orleans.EventSourcing;
using Microsoft.Extensions.Logging;
using Orleans.EventSourcing;

namespace CasPaxos.Journals.Tests.Simulated;

/// <summary>What Orleans gives the shipped adaptor of a journaled grain. Its state is the list of its events.</summary>
internal sealed class Activation : ILogViewAdaptorHost<List<string>, string>, ILogConsistencyProtocolServices
{
    public const string LogName = "grain";

    private readonly HistoryJudge _judge;
    private readonly Action<string> _fail;

    public Activation(Process process, HistoryJudge judge, Action<string> fail, Deployment deployment)
    {
        (_judge, _fail) = (judge, fail);
        Adaptor = new EventAdaptor<List<string>, string>(
            this, [], this, deployment.Open(process), Deployment.NewReports(), default);
    }

    public ILogViewAdaptor<List<string>, string> Adaptor { get; }

    public GrainId GrainId { get; } = GrainId.Create("simulated", "1");

    public string MyClusterId => "simulated";

    /// <summary>Returns the event of an entry; null for a clear.</summary>
    public static string? Read(ReadOnlyMemory<byte> entry) =>
        EventRecords.IsOrigin(entry) ? null : Encoding.UTF8.GetString(entry.Span[1..]);

    /// <summary>True if the confirmed state is one that the log has stood for since a moment.</summary>
    public bool ShowsStateSince(int moment) => Adaptor.ConfirmedView.Count == Adaptor.ConfirmedVersion
        && _judge.WasState(Adaptor.ConfirmedView.Aggregate(0, HistoryJudge.Add), moment);

    public void UpdateView(List<string> view, string entry) => view.Add(entry);

    public void OnViewChanged(bool tentative, bool confirmed)
    {
        if (confirmed && !ShowsStateSince(0))
        {
            _fail("a grain's state is not the sum of its events");
        }
    }

    /// <summary>Orleans would wait by the real clock. Each attempt takes simulated time of its own.</summary>
    public void OnConnectionIssue(ConnectionIssue connectionIssue) => connectionIssue.RetryDelay = TimeSpan.Zero;

    public void OnConnectionIssueResolved(ConnectionIssue connectionIssue)
    {
    }

    public T DeepCopy<T>(T value) => value is List<string> state ? (T)(object)state.ToList() : value;

    public void ProtocolError(string msg, bool throwexception) => throw new OrleansException(msg);

    public void CaughtException(string where, Exception e) => _fail($"{where}: {e}");

    public void CaughtUserCodeException(string callback, string where, Exception e) => _fail($"{where}: {e}");

    public void Log(LogLevel level, string format, params object[] args)
    {
    }
}

using System.Text;
using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Logs.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Logs.Tests.Logs;

/// <summary>Three acceptors in memory, and processes that use logs on them.</summary>
internal sealed class MemoryLogs
{
    private readonly Configuration _configuration =
        Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]);

    public MemoryLogs() => Registers = NewRegisters();

    public CountingAcceptor[] Acceptors { get; } = [new(), new(), new()];

    public RegisterClient Registers { get; }

    public static LogBatch Batch(params string[] texts) =>
        new([.. texts.Select(static text => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(text))]);

    /// <summary>Entries that begin with their indexes.</summary>
    public static LogBatch Numbered(long first, int count = 1, int bytes = 256) =>
        Batch([.. Enumerable.Range(0, count).Select(i => $"{first + i}".PadRight(bytes))]);

    public static string Text(LogEntry entry) => Encoding.UTF8.GetString(entry.Data.Span).TrimEnd();

    public static async Task<List<string>> TextsAsync(Log log, long from = 0) =>
        await log.ReadAsync(from).Select(Text).ToListAsync();

    public static IEnumerable<string> Numbers(int first, int next) =>
        Enumerable.Range(first, next - first).Select(static i => $"{i}");

    public static async Task<List<RegisterKey>> PartsAsync(IRegisterClient registers, Log log) =>
        await PartStore.Of(registers).Registers.ListAllAsync(PartKeys.StemOf(LogKeys.Of(log.Name)))
            .Select(static part => part.Key).ToListAsync();

    /// <summary>Returns a log as a new process sees it.</summary>
    public Log Open(string name = "log", LogOptions? options = null) =>
        new LogClient(NewRegisters(), options).GetLog(name);

    /// <summary>Returns a log whose requests for its root can be disturbed. Only a cut makes it time out.</summary>
    public (Log Log, FaultyRegisters Faults) OpenFaulty(string? refusal = null)
    {
        var faults = new FaultyRegisters(Registers);
        var parts = new PartStore(faults, PartStore.Of(Registers).Registers) { Gate = _ => new(refusal) };
        var options = new LogOptions { Timeout = TimeSpan.FromMilliseconds(50) };
        var context = new LogContext(faults, parts, options, TaskScheduler.Default, Guid.NewGuid);
        return (new LogClient(context, coordinator: null).GetLog("log"), faults);
    }

    public RegisterClient NewRegisters(TimeProvider? time = null, ChangeCatalog? catalog = null) =>
        new(_configuration, Acceptors, catalog, new() { Timeout = TimeSpan.FromMinutes(1) }, time: time);
}

/// <summary>Counts what an acceptor is asked.</summary>
internal sealed class CountingAcceptor : IAcceptor
{
    private long _rootRequests;
    private long _accepts;
    private long _bytes;
    private long _scannedRows;

    public MemoryAcceptor Rows { get; } = new();

    public (long RootRequests, long Accepts, long Bytes, long ScannedRows) Counts =>
        (Volatile.Read(ref _rootRequests), Volatile.Read(ref _accepts), Volatile.Read(ref _bytes), _scannedRows);

    public Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        foreach (var (key, request) in batch)
        {
            Interlocked.Add(ref _rootRequests, key.Text.StartsWith(LogKeys.Prefix, StringComparison.Ordinal) ? 1 : 0);
            if (request is AcceptorRequest.Accept accept)
            {
                Interlocked.Increment(ref _accepts);
                Interlocked.Add(ref _bytes, accept.Value.Length);
            }
        }

        return Rows.AskAsync(batch, cancellationToken);
    }

    public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        var page = await Rows.ScanAsync(request, cancellationToken);
        Interlocked.Add(ref _scannedRows, page.Rows.Count);
        return page;
    }
}

/// <summary>Loses the answer to one change, and then every request, as when a process is cut off.</summary>
internal sealed class FaultyRegisters(IRegisterClient registers) : IRegisterClient
{
    private readonly Clock _clock = new();
    private bool? _applies;

    public TimeProvider Time => _clock;

    public bool IsCutOff { get; set; }

    /// <summary>Sends the request that was held up.</summary>
    public Func<Task<Outcome>>? SendLate { get; private set; }

    /// <param name="applies">False to hold the request up, for <see cref="SendLate"/>.</param>
    public void LoseNextChange(bool applies) => _applies = applies;

    public async Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        Task<Outcome> Send() => registers.ExecuteAsync(key, operation, timeout: null, cancellationToken);
        if (IsCutOff)
        {
            _clock.PassSecond();
            return new Outcome.Unavailable("Cut off.");
        }

        if (operation.Change is Change.Read || _applies is not { } applies)
        {
            return await Send();
        }

        (_applies, IsCutOff, SendLate) = (null, true, Send);
        await (applies ? Send() : Task.CompletedTask);
        return new Outcome.Unknown(operation.Id, default, "The answer was lost.");
    }

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
        registers.ReadPossiblyStaleAsync(key, cancellationToken);

    public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default) =>
        registers.ListAsync(query, cancellationToken);

    public Exception ToException(RegisterKey key, Outcome outcome) => registers.ToException(key, outcome);

    /// <summary>Its timers are real. But a stall of the machine uses up no timeout.</summary>
    private sealed class Clock : TimeProvider
    {
        private long _timestamp;

        public override long GetTimestamp() => Volatile.Read(ref _timestamp);

        public void PassSecond() => Interlocked.Add(ref _timestamp, TimestampFrequency);
    }
}

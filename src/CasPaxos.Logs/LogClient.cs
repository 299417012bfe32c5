using System.Runtime.CompilerServices;
using CasPaxos.Coordination;
using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Logs;

/// <summary>Append-only logs on registers. It sends nothing while it is unused. Safe for concurrent use.</summary>
public sealed class LogClient : IAsyncDisposable, IDisposable
{
    private readonly LogContext _context;
    private readonly Coordinator? _shared;
    private readonly Lazy<Coordinator> _own;

    /// <summary>Makes a client.</summary>
    /// <param name="registers">The registers. Their slots must be able to list.</param>
    /// <param name="options">Null for the defaults.</param>
    /// <param name="coordinator">Watches logs for followers; null to make one when it is needed.</param>
    /// <exception cref="ArgumentException">An option is out of range, or the registers have a token.</exception>
    public LogClient(IRegisterClient registers, LogOptions? options = null, Coordinator? coordinator = null)
        : this(ContextOf(registers, options ?? new LogOptions()), coordinator)
    {
    }

    internal LogClient(LogContext context, Coordinator? coordinator) =>
        (_context, _shared, _own) = (context, coordinator, new(() => new Coordinator(context.Registers)));

    /// <summary>
    /// Raised with the name of a log when a copy, a deletion of parts, or a state machine's snapshot has failed. No
    /// entry is lost by that, and the work is repeated later. Handlers must not throw.
    /// </summary>
    public event Action<string, Exception>? BackgroundFailed
    {
        add => _context.BackgroundFailed += value;
        remove => _context.BackgroundFailed -= value;
    }

    /// <summary>Returns a new object for a log, which need not exist. Sends nothing.</summary>
    /// <param name="name">Any text of 1 to <see cref="LogKeys.NameBytesMax"/> bytes of UTF-8.</param>
    /// <exception cref="ArgumentException">The name is empty, too long, or not valid Unicode.</exception>
    public Log GetLog(string name) => new(_context, name, () => _shared ?? _own.Value);

    /// <summary>
    /// Lists the logs whose names begin with a text, in the byte order of their first 800 bytes. Each state was true at
    /// its own moment.
    /// </summary>
    public IAsyncEnumerable<LogState> ListAsync(string prefix = "", CancellationToken cancellationToken = default) =>
        ListAsync(prefix, after: null, cancellationToken);

    /// <summary>Continues a listing after the log with a name, which need not exist; null to begin.</summary>
    public IAsyncEnumerable<LogState> ListAsync(
        string prefix, string? after, CancellationToken cancellationToken = default) =>
        ListAsync(prefix, after, onDamaged: null, cancellationToken);

    /// <summary>With an action, a damaged log is passed to it, and the listing goes on.</summary>
    internal async IAsyncEnumerable<LogState> ListAsync(
        string prefix,
        string? after,
        Action<LogDamagedException>? onDamaged,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var query = new ListQuery(LogKeys.PrefixOf(prefix))
        {
            After = after is null ? null : LogKeys.Of(after),
            WithValues = true,
        };
        do
        {
            var page = await _context.RetryAsync(
                $"{prefix}*", () => _context.Registers.ListAsync(query, cancellationToken), cancellationToken);
            var damaged = page.Unreadable.Select(static one => new LogDamagedException(NameIn(one.Key), one.Problem))
                .ToList();
            damaged.ForEach(one => onDamaged?.Invoke(one));
            foreach (var register in page.Registers)
            {
                if (Decode(register.Key, register.Value, onDamaged) is { } log
                    && log.Name.StartsWith(prefix, StringComparison.Ordinal))
                {
                    yield return log;
                }
            }

            query = onDamaged is null && damaged is [var first, ..] ? throw first : query with { After = page.Next };
        }
        while (query.After is not null);
    }

    /// <summary>Ends the followers of its own coordinator, and background work. Nothing is lost by that.</summary>
    public ValueTask DisposeAsync()
    {
        _context.Dispose();
        return _own.IsValueCreated ? _own.Value.DisposeAsync() : default;
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => _ = Detached.Start(() => DisposeAsync().AsTask());

    private static string NameIn(RegisterKey key) => key.Text[LogKeys.Prefix.Length..];

    private static LogState? Decode(RegisterKey key, ReadOnlyMemory<byte> value, Action<LogDamagedException>? onDamaged)
    {
        try
        {
            return new(LogContext.Parse(NameIn(key), () => LogRootFormat.Decode(value)));
        }
        catch (LogDamagedException damage) when (onDamaged is not null)
        {
            onDamaged(damage);
            return null;
        }
    }

    private static LogContext ContextOf(IRegisterClient registers, LogOptions options)
    {
        ArgumentNullException.ThrowIfNull(registers);
        return registers.Find<FencedRegisterClient>() is not null
            ? throw new ArgumentException(
                "Use a client without a token. Log.TakeOverAsync keeps former writers out.", nameof(registers))
            : new(registers, PartStore.Of(registers), options.Validated(), TaskScheduler.Default, Guid.NewGuid);
    }
}

using CasPaxos.Registers.Maintenance;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite;

/// <summary>The location and the limits of an embedded store.</summary>
public sealed record SqliteAcceptorOptions
{
    /// <summary>The name of the store in the data directory of a node.</summary>
    internal const string FileOfNode = "registers.db";

    private const long Mebibyte = 1024 * 1024;
    private const long JournalBytesDefault = 4 * Mebibyte;

    /// <summary>
    /// The path of the store's file, such as <c>/var/lib/app/registers.db</c>. The store keeps five more files beside
    /// it, whose names go on with <c>-wal</c>, <c>-shm</c>, <c>.lock</c>, <c>.reserve</c> and <c>.origin</c>. Required.
    /// </summary>
    public required string Path { get; init => field = PathText.Read(value); }

    /// <summary>
    /// True to accept any file system. If false, the store accepts only local file systems that are known to keep
    /// synced data. A store in memory, on a network or in the writable layer of a container can lose promises. Default
    /// false.
    /// </summary>
    public bool AllowAnyFileSystem { get; init; }

    /// <summary>
    /// Lets a store whose files were copied serve although some other members do not answer. The value is the name that
    /// the store's error gives to this copy, such as <c>copy-3f9a0c1b77de</c>, or several names with commas between
    /// them. Confirm only a copy that was made after its original had stopped for the last time. Default null.
    /// </summary>
    public string? ConfirmedCopy { get; init; }

    /// <summary>
    /// The maximum size of the write-ahead log, in bytes. When the log reaches it, writes wait until the log is
    /// emptied. Default 64 MiB; 1 MiB to 4 GiB.
    /// </summary>
    public long LogBytesMax { get; init; } = 64 * Mebibyte;

    /// <summary>
    /// Disk space in reserve, in bytes. It allows the store to empty the log when the disk is full. Default 64 MiB; 0
    /// for no reserve, otherwise <see cref="LogBytesMax"/> to 16 GiB.
    /// </summary>
    public long ReserveBytes { get; init; } = 64 * Mebibyte;

    /// <summary>
    /// The maximum size of the store's page cache, in bytes. Default 1/64 of the memory that the process may use, from
    /// 1 to 16 MiB; 1 MiB to 16 GiB.
    /// </summary>
    public long CacheBytes { get; init; } = StoreMemory.OfProcess.Cache;

    /// <summary>
    /// The longest time that a caller waits for the disk. After it, the request may still take effect. A page of a
    /// listing ends after this time, and may take half as long again. A backup waits four times as long, and so do
    /// reads and writes while the disk is busy with reading other rows. Default 2 s; 10 ms to 60 s.
    /// </summary>
    public TimeSpan AnswerTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The greatest number of batches that wait for the disk. The store refuses further ones. Default 4,096; 1 to
    /// 1,000,000.
    /// </summary>
    public int WaitingMax { get; init; } = 4096;

    /// <summary>
    /// The size of a generation of recent rows, in bytes. After a crash, the next start reads two generations. Other
    /// values than the default are only for tests.
    /// </summary>
    internal int GenerationBytes { get; init; } = StoreMemory.OfProcess.Generation;

    /// <summary>How much of its journal a small store keeps, in bytes. Other values are only for tests.</summary>
    internal long JournalBytesMin { get; init; } = JournalBytesDefault;

    /// <summary>The limits for promises and for values that wait. Other values are only for tests.</summary>
    internal StoreMemory Memory { get; init; } = StoreMemory.OfProcess;

    /// <summary>The most bytes of old rows that a snapshot saves, whatever space is free. Only for tests.</summary>
    internal long SavedBytesMax { get; init; } = long.MaxValue;

    /// <summary>True to write all promises into rows, like those far ahead of the clock. Only for tests.</summary>
    internal bool WritesPromises { get; init; }

    /// <summary>Whether reads count as slow; null to measure it. Other values are only for tests.</summary>
    internal bool? IsCold { get; init; }

    /// <summary>False to shrink the file only when a caller asks for it. Only for tests and benchmarks.</summary>
    internal bool ShrinksByItself { get; init; } = true;

    /// <summary>A layer between the store and the operating system. Only for tests.</summary>
    internal FileLayer? Files { get; init; }

    /// <summary>Adds the figures of the process to those of the store, in its status.</summary>
    internal Func<Registers.Slots.StoreFigures, Registers.Slots.StoreFigures>? CompleteFigures { get; init; }

    /// <summary>Adds what the node says about itself to the facts about its store.</summary>
    internal Func<Registers.Slots.SlotFacts, Registers.Slots.SlotFacts>? CompleteFacts { get; init; }

    /// <summary>The names in <see cref="ConfirmedCopy"/>.</summary>
    internal string[] ConfirmedCopies => ReadCopies(ConfirmedCopy);

    /// <summary>Says what is wrong with a value of <see cref="ConfirmedCopy"/>; null if it is valid.</summary>
    internal static string? FindCopyProblem(string? value) =>
        Array.TrueForAll(ReadCopies(value), StoreOrigin.IsNameOfCopy)
            ? null
            : $"is '{value}', must be the name that the error of a waiting store gives to its copy: 'copy-' and 12 " +
                "hexadecimal digits. Separate several names by commas.";

    /// <summary>Checks all settings.</summary>
    /// <exception cref="ArgumentException">Some settings are invalid. The message names all of them.</exception>
    internal void Validate()
    {
        var errors = new List<string>();
        if (string.IsNullOrWhiteSpace(Path) || System.IO.Path.EndsInDirectorySeparator(Path) || Path.Contains('\0'))
        {
            errors.Add($"{nameof(Path)} is '{Path}', must name a file.");
        }

        if (FindCopyProblem(ConfirmedCopy) is { } problem)
        {
            errors.Add($"{nameof(ConfirmedCopy)} {problem}");
        }

        CheckRange(errors, nameof(LogBytesMax), LogBytesMax, Mebibyte, 4096 * Mebibyte);
        CheckRange(errors, nameof(CacheBytes), CacheBytes, Mebibyte, 16_384 * Mebibyte);
        if (ReserveBytes != 0)
        {
            CheckRange(errors, nameof(ReserveBytes), ReserveBytes, LogBytesMax, 16_384 * Mebibyte);
        }

        if (AnswerTimeout < TimeSpan.FromMilliseconds(10) || AnswerTimeout > TimeSpan.FromMinutes(1))
        {
            errors.Add($"{nameof(AnswerTimeout)} is {AnswerTimeout}, must be 10 ms to 60 s.");
        }

        CheckRange(errors, nameof(WaitingMax), WaitingMax, 1, 1_000_000);
        if (errors.Count > 0)
        {
            throw new ArgumentException(string.Join(' ', errors));
        }
    }

    private static string[] ReadCopies(string? value) =>
        value?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [];

    private static void CheckRange(List<string> errors, string name, long value, long least, long most)
    {
        if (value < least || value > most)
        {
            errors.Add($"{name} is {value}, must be {least} to {most}.");
        }
    }
}

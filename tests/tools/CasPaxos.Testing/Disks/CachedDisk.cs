namespace CasPaxos.Testing.Disks;

/// <summary>
/// Follows a trace, and knows what of a folder is durable and what is only cached. It promises no more than POSIX: a
/// sync of a file keeps its content, and only a sync of its folder keeps its name. A sync covers what was done before
/// it began. Of the rest, any sectors, truncations and changes of names may survive a power failure.
/// </summary>
public sealed class CachedDisk
{
    private const int SectorBytes = 512;

    private static readonly double[] Shares = [0, 0.5, 0.95, 1];

    private readonly string _root;
    private readonly Entry _top;
    private readonly Dictionary<long, (Entry? Entry, long Step)> _syncs = [];
    private long _step;

    /// <summary>Begins with what a folder contains now, all of it durable.</summary>
    /// <param name="root">The folder that the trace names.</param>
    /// <param name="content">A folder with the content that the root had before the trace.</param>
    public CachedDisk(string root, string content) => (_root, _top) = (root, Load(new DirectoryInfo(content)));

    public void Apply(DiskCall call)
    {
        ArgumentNullException.ThrowIfNull(call);
        _step++;
        var (entry, name) = (Find(call.Path), Path.GetFileName(call.Path));
        switch (call.Kind)
        {
            case DiskCallKind.CreateFile or DiskCallKind.CreateFolder when entry is null:
                Rename(call.Path, new(_step, null, name, new Entry(call.Kind == DiskCallKind.CreateFolder)));
                break;
            case DiskCallKind.Unlink:
                Rename(call.Path, new(_step, name, null, entry!));
                break;
            case DiskCallKind.Link or DiskCallKind.Rename:
                var from = call.Kind == DiskCallKind.Rename ? name : null;
                Rename(call.Text, new(_step, from, Path.GetFileName(call.Text), entry!));
                break;
            case DiskCallKind.Write or DiskCallKind.Truncate:
                entry?.Writes.Add((_step, call)); // A file without a name leaves nothing behind.
                break;
            case DiskCallKind.BeginSync:
                _syncs[call.At] = (entry, _step);
                break;
            case DiskCallKind.EndSync when _syncs.Remove(call.At, out var sync):
                sync.Entry?.MakeDurable(before: sync.Step);
                break;
        }
    }

    /// <summary>Writes what a power failure could leave now.</summary>
    /// <param name="folder">A folder that does not exist yet.</param>
    /// <param name="random">Decides what survives; null for everything.</param>
    public void WriteImage(string folder, Random? random) => _top.WriteImage(folder, random);

    private static Entry Load(FileSystemInfo found)
    {
        var entry = new Entry(isFolder: found is DirectoryInfo);
        if (found is DirectoryInfo folder)
        {
            foreach (var inner in folder.EnumerateFileSystemInfos())
            {
                entry.Names[inner.Name] = entry.DurableNames[inner.Name] = Load(inner);
            }
        }
        else
        {
            entry.Durable.Write(File.ReadAllBytes(found.FullName));
        }

        return entry;
    }

    private Entry? Find(string path) => path[_root.Length..].Split('/', StringSplitOptions.RemoveEmptyEntries)
        .Aggregate((Entry?)_top, static (folder, name) => folder?.Names.GetValueOrDefault(name));

    private void Rename(string path, NameChange change)
    {
        var folder = Find(Path.GetDirectoryName(path)!)!;
        folder.NameChanges.Add(change);
        if (!change.ApplyTo(folder.Names))
        {
            throw new NotSupportedException($"{path} has come from another folder.");
        }
    }

    private sealed record NameChange(long Step, string? From, string? To, Entry Entry)
    {
        /// <returns>False if the change builds on one that is missing.</returns>
        public bool ApplyTo(Dictionary<string, Entry> names)
        {
            if (From is not null && (names.GetValueOrDefault(From) != Entry || !names.Remove(From)))
            {
                return false;
            }

            if (To is not null)
            {
                names[To] = Entry;
            }

            return true;
        }
    }

#pragma warning disable CA1001 // A stream in memory needs no disposal.
    private sealed class Entry(bool isFolder)
#pragma warning restore CA1001
    {
        public MemoryStream Durable { get; } = new();

        public List<(long Step, DiskCall Call)> Writes { get; } = [];

        public Dictionary<string, Entry> Names { get; } = [];

        public Dictionary<string, Entry> DurableNames { get; } = [];

        public List<NameChange> NameChanges { get; } = [];

        public void MakeDurable(long before)
        {
            Write(Durable, Writes.TakeWhile(write => write.Step < before), survives: static () => true, grows: true);
            Writes.RemoveAll(write => write.Step < before);
            NameChanges.FindAll(change => change.Step < before).ForEach(change => change.ApplyTo(DurableNames));
            NameChanges.RemoveAll(change => change.Step < before);
        }

        public void WriteImage(string path, Random? random)
        {
            var share = random is null ? 1 : Shares[random.Next(Shares.Length)];
            bool Survives() => share == 1 || random!.NextDouble() < share;
            if (!isFolder)
            {
                using var file = new FileStream(path, FileMode.CreateNew);
                Durable.WriteTo(file);
                Write(file, Writes, Survives, grows: random?.Next(2) != 0);
                return;
            }

            Directory.CreateDirectory(path);
            var names = new Dictionary<string, Entry>(DurableNames);
            NameChanges.FindAll(_ => Survives()).ForEach(change => change.ApplyTo(names));
            foreach (var (name, entry) in names)
            {
                entry.WriteImage(Path.Combine(path, name), random);
            }
        }

        /// <summary>With <paramref name="grows"/>, a new size survives also where its data does not.</summary>
        private static void Write(
            Stream file, IEnumerable<(long Step, DiskCall Call)> writes, Func<bool> survives, bool grows)
        {
            var frozen = new HashSet<long>(); // A sector reaches the disk as it was at some moment.
            foreach (var (_, (kind, _, at, data)) in writes)
            {
                var end = at + data.Length;
                if (kind == DiskCallKind.Truncate ? survives() : grows && file.Length < end)
                {
                    file.SetLength(end);
                }

                for (long from = at, to; from < end; from = to)
                {
                    var sector = from / SectorBytes;
                    to = Math.Min(end, (sector + 1) * SectorBytes);
                    if (frozen.Contains(sector) || !survives())
                    {
                        frozen.Add(sector);
                        continue;
                    }

                    file.Position = from;
                    file.Write(data.Span[(int)(from - at)..(int)(to - at)]);
                }
            }
        }
    }
}

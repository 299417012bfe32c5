using System.Buffers.Binary;
using System.IO.Hashing;
using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// What the store has promised beyond its rows: the floors, and the ceiling of <see cref="PromiseMemory"/>. Reads and
/// writes over one connection.
/// </summary>
internal sealed class FloorsTable(Connection connection)
{
    private const string Columns = "floor_counter, floor_proposer, version_floor, ceiling, checksum";

    private readonly Statement _read = connection.Prepare($"SELECT {Columns} FROM floors");
    private readonly Statement _write = connection.Prepare(
        $"REPLACE INTO floors (rowid, {Columns}) VALUES (1, ?1, ?2, ?3, ?4, ?5)");

    /// <exception cref="StoreException">The row is missing or damaged.</exception>
    public (Floors Floors, long Ceiling) Read()
    {
        try
        {
            if (_read.Step())
            {
                var floors = new Floors(new Ballot(_read.Number(0), new ProposerId(_read.Id(1))), _read.Number(2));
                var ceiling = _read.Number(3);
                if (_read.Number(4) == ChecksumOf(floors, ceiling))
                {
                    return (floors, ceiling);
                }
            }

            throw AcceptorTables.Damaged("the floors");
        }
        finally
        {
            _read.Reset();
        }
    }

    public void Write(Floors floors, long ceiling) => _write
        .Bind(1, floors.Ballot.Counter).Bind(2, floors.Ballot.Proposer.Value).Bind(3, floors.Version)
        .Bind(4, ceiling).Bind(5, ChecksumOf(floors, ceiling))
        .Run();

    /// <summary>With the ceiling 0, this is the checksum of format 4, which had none.</summary>
    private static long ChecksumOf(Floors floors, long ceiling)
    {
        Span<byte> bytes = stackalloc byte[32];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, floors.Ballot.Counter);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], floors.Version);
        floors.Ballot.Proposer.Value.TryWriteBytes(bytes[16..], bigEndian: true, out _);
        return unchecked((long)XxHash3.HashToUInt64(bytes, ceiling));
    }
}

using System.Runtime.CompilerServices;
using System.Text;

namespace CasPaxos.Registers;

/// <summary>
/// Keeps the properties of an exception in its <see cref="Exception.Data"/>. Orleans restores that in any process that
/// has the exception's type, even if nothing of CASPaxos is configured there. It restores no field.
/// </summary>
internal static class ExceptionData
{
    private const string Prefix = "CasPaxos.";

    private enum Kind : byte
    {
        Other,
        Refused,
        Unknown,
        Unavailable,
    }

    /// <summary>Stores a string, a number or another value that every serializer knows.</summary>
    public static void Set(Exception owner, object value, [CallerMemberName] string property = "") =>
        owner.Data[Prefix + property] = value;

    /// <summary>Returns the default if the sender has left the value out.</summary>
    public static T? Get<T>(Exception owner, [CallerMemberName] string property = "") =>
        owner.Data[Prefix + property] is T value ? value : default;

    /// <summary>Stores the outcome of an operation that has failed, and returns it.</summary>
    public static Outcome SetOutcome(Exception owner, Outcome outcome)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes, Encoding.UTF8);
        switch (outcome)
        {
            case Outcome.Refused refused:
                writer.Write((byte)Kind.Refused);
                writer.Write((int)refused.Reason);
                writer.Write(refused.Current.ETag.CreationId.ToByteArray());
                writer.Write(refused.Current.ETag.Version);
                writer.Write(refused.Current.Payload.Length);
                writer.Write(refused.Current.Payload.Span);
                writer.Write(refused.Recovered);
                writer.Write(refused.Final);
                break;
            case Outcome.Unknown unknown:
                writer.Write((byte)Kind.Unknown);
                writer.Write(unknown.Id.Value.ToByteArray());
                writer.Write(unknown.RetryPosition.CreationId.ToByteArray());
                writer.Write(unknown.RetryPosition.Version);
                writer.Write(unknown.Reason);
                break;
            case Outcome.Unavailable unavailable:
                writer.Write((byte)Kind.Unavailable);
                writer.Write(unavailable.Reason);
                writer.Write(unavailable.Overtaken);
                writer.Write(unavailable.Unreadable);
                break;
        }

        Set(owner, bytes.ToArray(), nameof(Outcome));
        return outcome;
    }

    /// <summary>An outcome that has not arrived is unknown.</summary>
    public static Outcome GetOutcome(Exception owner)
    {
        var bytes = Get<byte[]>(owner, nameof(Outcome)) ?? [];
        using var reader = new BinaryReader(new MemoryStream(bytes), Encoding.UTF8);
        return (bytes is [] ? Kind.Other : (Kind)reader.ReadByte()) switch
        {
            Kind.Refused => new Outcome.Refused(
                (RefusalReason)reader.ReadInt32(),
                new(new(ReadId(), reader.ReadInt64()), reader.ReadBytes(reader.ReadInt32())),
                reader.ReadBoolean(),
                reader.ReadBoolean()),
            Kind.Unknown => new Outcome.Unknown(new(ReadId()), new(ReadId(), reader.ReadInt64()), reader.ReadString()),
            Kind.Unavailable =>
                new Outcome.Unavailable(reader.ReadString(), reader.ReadBoolean(), reader.ReadBoolean()),
            _ => new Outcome.Unknown(default, default, owner.Message),
        };

        Guid ReadId() => new(reader.ReadBytes(Unsafe.SizeOf<Guid>()));
    }
}

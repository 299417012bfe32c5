// The files of this folder stand in for the types that the shipped code of streams names, so that it compiles here
// unchanged and without Orleans. None of them decides anything.
namespace CasPaxos.Orleans;

internal readonly record struct StreamId(byte Number)
{
    public ReadOnlyMemory<byte> Namespace => Key;

    public ReadOnlyMemory<byte> Key => new[] { Number };

    public override string ToString() => $"{Number}";
}

internal readonly record struct GrainId(string? Name)
{
    public bool IsDefault => Name is null;

    public override string ToString() => Name ?? "";
}

internal class OrleansException(string message) : Exception(message);

internal sealed class ClientNotAvailableException() : OrleansException("The client is gone.");

internal interface IGrainWithIntegerCompoundKey;

[AttributeUsage(AttributeTargets.All)]
internal sealed class GenerateSerializerAttribute : Attribute;

[AttributeUsage(AttributeTargets.All)]
internal sealed class ImmutableAttribute : Attribute;

[AttributeUsage(AttributeTargets.All)]
internal sealed class AliasAttribute(string alias) : Attribute
{
    public string Alias => alias;
}

[AttributeUsage(AttributeTargets.All)]
internal sealed class IdAttribute(int id) : Attribute
{
    public int Id => id;
}

[AttributeUsage(AttributeTargets.All)]
internal sealed class ResponseTimeoutAttribute(string timeout) : Attribute
{
    public string Timeout => timeout;
}

internal static class TaskIgnoring
{
    public static void Ignore(this Task task) => _ = task.Exception;
}

namespace Orleans.Serialization;

internal sealed class Serializer;

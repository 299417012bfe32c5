// Makes the types that Orleans has generated in an assembly internal. They are public but no API: the constructor of a
// codec changes whenever its record gets a field. Package validation has no way to ignore a namespace.
#:property PublishAot=false
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

foreach (var path in args)
{
    var bytes = File.ReadAllBytes(path);
    using var image = new PEReader(new MemoryStream([.. bytes]));
    var metadata = image.GetMetadataReader();
    var table = image.PEHeaders.MetadataStartOffset + metadata.GetTableMetadataOffset(TableIndex.TypeDef);
    foreach (var type in metadata.TypeDefinitions)
    {
        var space = metadata.GetString(metadata.GetTypeDefinition(type).Namespace);
        if (space.StartsWith("OrleansCodeGen", StringComparison.Ordinal))
        {
            // A row begins with the flags of its type.
            var row = table + ((MetadataTokens.GetRowNumber(type) - 1) * metadata.GetTableRowSize(TableIndex.TypeDef));
            bytes[row] &= unchecked((byte)~TypeAttributes.VisibilityMask);
        }
    }

    File.WriteAllBytes(path, bytes);
}
